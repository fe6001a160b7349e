# What the scripts in the minimal Debian share. A script fails at the first command that does.
set -eu

fail() {
  echo "FAILED: $1" >&2
  exit 1
}

# what, expected, actual
expect() {
  [ "$2" = "$3" ] || fail "$1: expected \"$2\", got \"$3\""
  echo "ok: $1"
}

# Starts a server in the background, and waits until it is ready. Sets $server to its pid, and leaves its output in ./server.log.
serve() {
  : >server.log
  "$@" >>server.log 2>&1 &
  server=$!
  until grep -q 'is ready' server.log; do
    kill -0 "$server" 2>/dev/null || fail "$* ended: $(cat server.log)"
    sleep 0.2
  done
}

stop_server() {
  kill "$server"
  wait "$server" || fail "the server failed: $(tail server.log)"
}

produce_rides() { printf '{"city":"Lyon","fare":12}\n{"city":"Lyon","fare":30}\n' | "$chronik" produce rides; }
total_fare() { "$chronik" sql --csv 'SELECT sum(fare) FROM rides' | tail -n 1 | tr -d '\r'; }

# Three nodes, SQL, the console and chaos, with the command in $chronik. Leaves the output of the cluster in ./server.log.
exercise() {
  serve "$chronik" dev
  "$chronik" topic create rides --replication-factor 3
  produce_rides
  expect 'SQL over a topic with three replicas' 42 "$(total_fare)"
  bash -c 'exec 3<>/dev/tcp/127.0.0.1/6092; printf "GET / HTTP/1.1\r\nHost: localhost\r\nConnection: close\r\n\r\n" >&3; cat <&3' |
    grep -q 'main-.*\.js' || fail 'the console is not served'
  stop_server
  "$chronik" chaos leader-kill --seed 1 >chaos.log || fail "chaos leader-kill: $(cat chaos.log)"
  grep 'Nothing was lost' chaos.log
}

for program in node npm; do
  if command -v $program; then fail "this Debian has $program"; fi
done
expect 'there is no route to a network' '' "$(tail -n +2 /proc/net/route)"
