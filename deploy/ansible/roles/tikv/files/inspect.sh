#!/bin/sh
# Prints what this host has of each server, as JSON.  The playbooks keep a server's state in a file:
#   (no file)       never deployed
#   new             configured, but not yet seen running
#   changing        an upgrade has begun and not finished
#   a digest        runs with that package, configuration and certificates
#   decommissioned  must not be deployed again
set -eu

describe() {
  state='' config='' has_data=false
  if [ -e "/etc/tikv/$1-server.state" ]; then state=$(cat "/etc/tikv/$1-server.state"); fi
  if [ -e "/etc/tikv/$1.toml" ]; then config=$(sha1sum "/etc/tikv/$1.toml" | cut -d ' ' -f 1); fi
  # systemd keeps a dynamic user's folder in /var/lib/private, and links to it at the first start.
  for file in "/var/lib/$1"/* "/var/lib/private/$1"/*; do
    if [ -e "$file" ] && [ "${file##*/}" != lost+found ]; then has_data=true; fi
  done
  printf '"%s": {"state": "%s", "config": "%s", "has_data": %s}' "$1" "$state" "$config" "$has_data"
}

pd=$(describe pd)
tikv=$(describe tikv)
tidb=$(describe tidb)
echo "{$pd, $tikv, $tidb}"
