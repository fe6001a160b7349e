# The unit of the npm package. First the machine belongs to a new cluster, whose others are not there; then its node is a cluster by itself,
# since three would be too slow here to hear each other.
PATH=/opt/chronik/node_modules/.bin:$PATH
useradd --system --home-dir /var/lib/chronik --shell /usr/sbin/nologin chronik
cd "$(mktemp -d)" || exit
chronik secure init --node 127.0.0.1 --node 127.0.0.2 --node 127.0.0.3 --target /etc/chronik >/dev/null
cp -r secure/node-1 /etc/chronik
chown -R chronik /etc/chronik && chmod -R go= /etc/chronik
unit=/opt/chronik/node_modules/chronik/ops/systemd/chronik.service
check 'systemd understands every line of the unit' [ -z "$(systemd-analyze verify "$unit" 2>&1 | tee /dev/stderr)" ]
cp "$unit" /etc/systemd/system/
systemctl daemon-reload

check 'the first machine of a new cluster starts by itself' timed systemctl enable --now chronik
check 'it says for whom it waits' says 'it is waiting for node 2'
check 'it stops' timed systemctl stop chronik

sed -i -E '/^(peers|cluster\.|chronik\.cluster|min\.insync)/d' /etc/chronik/chronik.toml
check 'a node starts' timed systemctl start chronik
check 'that ends when it serves' says serving
check 'it notes outside its data directory that it has a cluster' [ -s /var/lib/chronik-node/member ]
check 'it restarts' timed systemctl restart chronik
check 'that ends when it serves again' says serving

# A directory as the object store, by the steps of docs/operations/object-stores.md. The node's startup check writes to it.
logged() { journalctl --no-pager --output cat --unit chronik | grep -q "$1"; }
is_shared() { [ "$(stat -c '%a %G' /mnt/nfs/chronik/.unfinished 2>/dev/null)" = '2770 chronik-store' ]; }
groupadd --gid 2900 chronik-store && usermod --append --groups chronik-store chronik
install -d -g chronik-store -m 2770 /mnt/nfs/chronik
sed -i '1i chronik.object.store = "file:///mnt/nfs/chronik"' /etc/chronik/chronik.toml
check 'a node starts although its store is read-only' timed systemctl restart chronik
check 'and names the remedy' within 60 logged ReadWritePaths
install -D -m 644 -t /etc/systemd/system/chronik.service.d "$(dirname "$unit")/shared-directory.conf"
systemctl daemon-reload
check 'it starts with the drop-in' timed systemctl restart chronik
check 'and shares what it writes with the group' within 60 is_shared
check 'but not its own data' [ "$(stat -c %a /var/lib/chronik)" = 700 ]

pid=$(property MainPID)
kill -STOP "$pid"
check 'a node that hangs is started anew' timed within 300 has_followed "$pid"
check 'and serves' within 60 says serving
pid=$(property MainPID)
kill -KILL "$pid"
check 'so is one that was killed' timed within 300 has_followed "$pid"

check 'it stops, once more' timed systemctl stop chronik
check 'and ends well' [ "$(property Result) $(property ExecMainStatus)" = 'success 0' ]
check 'and leaves nothing behind' is_empty
journalctl --no-pager --output cat --unit chronik | grep -v ' INFO ' | tail -n 40
[ $failed = 0 ] && echo 'all of it holds'
