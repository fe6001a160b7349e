# Uses the archive $1 as a user without privileges or a home directory.
. /guest/common.sh
[ "$(id -u)" != 0 ] || fail 'this runs as root'

cd "$(mktemp -d)"
mkdir 'my programs' elsewhere old-node
tar -xzf "$1" -C 'my programs'
chmod -R a-w 'my programs'
home="$PWD/my programs/$(basename "$1" .tar.gz)"
chronik=$home/bin/chronik

exercise
hint=$(sed -n 's/^  \(.* dev status\) .*/\1/p' server.log)
eval "$hint --help" | grep -q 'Usage: chronik dev status' || fail "the suggested command does not run: $hint"
"$chronik" --help | grep -F "$home/docs" || fail 'the help does not say where the manual is'
for file in HACKING.md docs/decisions/README.md docs/images/console-overview.png verify/sim/README.md; do
  [ -f "$home/$file" ] || fail "the manual links to $file, which is missing"
done

printf '#!/bin/sh\nexit 99\n' >old-node/node
chmod +x old-node/node
ln -s "$chronik" elsewhere/chronik
version=$("$chronik" --version)
expect 'it runs through a symlink, beside another node' "$version" "$(PATH=$PWD/old-node:$PWD/elsewhere:$PATH chronik --version)"
expect 'it runs without any environment' "$version" "$(env -i elsewhere/chronik --version)"
expect 'its unit runs it from /opt/chronik' 1 "$(grep -c '^ExecStart=/opt/chronik/bin/chronik start' "$home/ops/systemd/chronik.service")"
