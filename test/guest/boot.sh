# What the guest runs at each boot: it publishes its clock, and runs the commands that guest.ts puts into /share, one at a time.
export PATH=/usr/sbin:/usr/bin

# The C library resolves ::1, even as a literal, only on a machine that has another IPv6 address.
ip address add fd00::1/128 dev lo

# A pause without a new process, which would be expensive here.
exec {never}<> <(:)
pause() { read -r -t "$1" -u "$never"; }

while :; do
  read -r seconds _ </proc/uptime
  echo "$seconds" >>/share/clock
  pause 1
done &

while :; do
  if [ -e /share/command ]; then
    mv /share/command /run/command
    timeout 300 bash -euo pipefail /run/command </dev/null >/share/stdout 2>/share/stderr
    echo $? >/share/code
  else
    pause 0.2
  fi
done
