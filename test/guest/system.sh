#!/usr/bin/env bash
# Builds the guest's system into the directory $1: Debian 13 with systemd, Docker, Compose, Buildx and two foreign clients, as the files
# `kernel`, `initrd` and `disk`. It has nothing of Chronik, and runs /share/boot at each boot, so only a change of this file rebuilds it.
set -euo pipefail
target=$1
root=$target/root

packages=apparmor,ca-certificates,curl,dbus,docker-buildx,docker-cli,docker-compose,docker.io,e2fsprogs,initramfs-tools,iproute2
packages+=,iptables,jq,kcat,kmod,linux-image-amd64,procps,python3-confluent-kafka,sudo,systemd,systemd-sysv,udev
mkdir -p "$target"
mmdebstrap --verbose --variant=minbase --include="$packages" \
  --dpkgopt='path-exclude=/usr/share/locale/*' \
  --dpkgopt='path-exclude=/usr/lib/modules/*/kernel/drivers/'{gpu,media,net/wireless,net/ethernet,infiniband,iio,scsi,usb}'/*' \
  --dpkgopt='path-exclude=/usr/lib/modules/*/kernel/sound/*' \
  --setup-hook='mkdir -p "$1"/etc/initramfs-tools/conf.d "$1"/usr/share/initramfs-tools/modules.d "$1"/etc/dpkg/dpkg.cfg.d' \
  --setup-hook='echo force-unsafe-io >"$1"/etc/dpkg/dpkg.cfg.d/build' \
  --setup-hook='echo MODULES=list >"$1"/etc/initramfs-tools/conf.d/guest' \
  --setup-hook='printf "%s\n" virtio_pci virtio_blk crc32c ext4 9p 9pnet_virtio >"$1"/usr/share/initramfs-tools/modules.d/guest' \
  trixie "$root"
# From here on, dpkg flushes what it installs, as on a user's machine.
rm "$root/etc/dpkg/dpkg.cfg.d/build"

echo guest >"$root/etc/hostname"
printf '127.0.0.1 localhost\n127.0.1.1 guest\n::1 localhost\n' >"$root/etc/hosts"
echo 'nameserver 127.0.0.1' >"$root/etc/resolv.conf"
mkdir -p "$root"/{share,etc/docker}
# Otherwise Docker would give containers public name servers.
echo '{ "dns": ["172.17.0.1"] }' >"$root/etc/docker/daemon.json"
cat >"$root/etc/fstab" <<'TEXT'
/dev/vda / ext4 defaults 0 0
share /share 9p trans=virtio,version=9p2000.L,msize=512000 0 0
TEXT
cat >"$root/etc/systemd/system/guest.service" <<'TEXT'
[Unit]
RequiresMountsFor=/share
FailureAction=poweroff-immediate
[Service]
ExecStart=/bin/bash /share/boot
Environment=HOME=/root
WorkingDirectory=/root
StandardOutput=journal+console
TEXT
ln -s ../guest.service "$root/etc/systemd/system/multi-user.target.wants/"
# These would only use up the emulated processor.
for unit in {apt-daily,apt-daily-upgrade,dpkg-db-backup,e2scrub_all,fstrim}.timer \
  {apparmor,e2scrub_reap,getty-static,getty@tty1,ldconfig,serial-getty@ttyS0}.service; do
  ln -sf /dev/null "$root/etc/systemd/system/$unit"
done

cp "$root"/boot/vmlinuz-* "$target/kernel"
cp "$root"/boot/initrd.img-* "$target/initrd"
mke2fs -q -t ext4 -E lazy_itable_init=0 -d "$root" "$target/disk" 16G
rm -rf --one-file-system "$root"
