#!/bin/sh
# Print the path of a folder for files that all clones of raftfs share, and create it. Deleting it only costs time.
# usage: scripts/cache.sh NAME      (the folder is raftfs/NAME in XDG_CACHE_HOME, or in ~/.cache)
# Entries that have not changed for 30 days are deleted.
set -eu
folder=${XDG_CACHE_HOME:-${HOME:-$(getent passwd "$(id -u)" | cut -d: -f6)}/.cache}/raftfs/${1:?usage: scripts/cache.sh NAME}
mkdir -p "$folder"
find "$folder" -ignore_readdir_race -mindepth 1 -maxdepth 1 -mtime +30 -exec rm -rf --one-file-system {} +
realpath "$folder"
