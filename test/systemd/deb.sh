# The life of the Debian package, with its own config file.
state() { echo "$(property UnitFileState) $(property ActiveState)"; }
data() { find /var/lib/chronik /var/lib/chronik-node -type f -exec md5sum {} + | sort; }

check 'it installs' timed dpkg --install /chronik.deb
check 'and starts nothing' [ "$(state)" = 'disabled inactive' ]
check 'systemd understands every unit' [ -z "$(systemd-analyze verify /usr/lib/systemd/system/chronik*.service 2>&1 | tee /dev/stderr)" ]
check 'a node starts' timed systemctl enable --now chronik
check 'and serves' says serving

pid=$(property MainPID)
upgrade() { dpkg --install /chronik.deb | tee /dev/stderr | grep -F 'systemctl restart chronik.service' >/dev/null; }
check 'an upgrade says how to restart the node' timed upgrade
check 'and leaves it running' [ "$(property MainPID) $(state)" = "$pid enabled active" ]

check 'it is removed' timed dpkg --remove chronik
check 'which stops the node' is_empty
before=$(data)
check 'and keeps the data' [ "$(echo "$before" | wc -l)" -gt 2 ]
check 'it is purged' dpkg --purge chronik
check 'which keeps the data too' [ "$(data)" = "$before" ]
check 'and disables the unit' [ ! -L /etc/systemd/system/multi-user.target.wants/chronik.service ]
journalctl --no-pager --output cat --unit chronik | grep -v ' INFO ' | tail -n 40
[ $failed = 0 ] && echo 'all of it holds'
