# The helpers of npm.sh and deb.sh, which the emulated machine runs as root after this file.
set -u
export PATH=/usr/bin:/bin:/usr/sbin
failed=0

seconds() { cut -d. -f1 /proc/uptime; }
property() { systemctl show --property "$1" --value chronik; }

# Runs a command and says how long it took.
timed() {
  began=$(seconds)
  "$@"
  code=$?
  echo "$(($(seconds) - began)) s: $*"
  return $code
}

# what, then a command that must succeed
check() {
  what=$1
  shift
  if "$@"; then echo "ok: $what"; else
    echo "FAILED: $what ($*)"
    systemctl status --no-pager --full chronik
    failed=1
  fi
}

# seconds, then a command that must succeed within so long
within() {
  until=$(($(seconds) + $1))
  shift
  until "$@"; do
    [ "$(seconds)" -lt "$until" ] || return 1
    sleep 1
  done
}

says() { case $(property StatusText) in *"$1"*) ;; *) return 1 ;; esac; }
has_followed() { [ "$(property MainPID)" != "$1" ] && [ "$(property ActiveState)" = active ]; }
is_empty() { [ -z "$(cat /sys/fs/cgroup/system.slice/chronik.service/cgroup.procs 2>/dev/null)" ]; }

echo "up after $(seconds) s, $(systemctl --version | head -n 1)"
