#!/bin/sh
# stage.sh FOLDER CHECKSUM: unpacks FOLDER.deb into FOLDER and installs its dependencies, so that the new programs can
# check a configuration before they replace the old ones.  The file FOLDER/CHECKSUM marks success.
set -eu
folder=$1 checksum=$2
export DEBIAN_FRONTEND=noninteractive
umask 022

needs="curl, $(dpkg-deb --field "$folder.deb" Depends)"
satisfy() { apt-get satisfy --yes --no-remove --no-install-recommends -o DPkg::Lock::Timeout=300 "$needs"; }
satisfy || { apt-get update && satisfy; }

rm -rf "$folder"
dpkg-deb --extract "$folder.deb" "$folder"
mkdir -p /etc/tikv /etc/systemd/system/pd-server.service.d /etc/systemd/system/tikv-server.service.d
touch "$folder/$checksum"
