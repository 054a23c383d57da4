#!/usr/bin/env bash
# Check the layers of src/ and fuse/, at any depth (ARCHITECTURE.md, "The folders"). `make lint` and `make tidy` call this.
set -u -o pipefail
cd "$(dirname "$0")/.." || exit 1
bad=0
fail() { echo "layers: $*" >&2; bad=1; }

# What each folder of src/store/ may include. The layer store/interface is the headers directly in src/store/.
STORE="base model engine store/interface store/records"
# What each folder of src/replica/ may include.
REPLICA="base model activity metrics raft wal store/interface roster wire legacy replica/replica.h replica/keyring.h replica/core"
# What each folder of src/api/ but codec/ may include.
API="base model activity metrics raft wal store/interface roster wire replica tls config api/codec api/exchange"
# What a procedure may include that the simulator can run, and one that also works on this machine.
PROCEDURE="base model roster wire config client status cluster"
LOCAL="$PROCEDURE tls datadir"
# What each folder of commands in src/raftctl/ may include. No other folder may include src/raftctl/.
RAFTCTL="$LOCAL metrics process sync plan archive history deploy merge backup host sites doctor raftctl/core"

# Folders that are divided by topic, with their parts in order. A part may include only the parts before it, and of the
# files directly in the folder only those that are named here.
TOPICS="fuse/core shell.h state open_files locks requests caches dot_raft ops handover
src/client client.h shell.h survey.h links nodes sessions caches services
src/store/ops common files etcd past cluster
src/raftctl/keys calls locks watching
src/host state addresses procedures programs backups setup
src/doctor report facts gather diagnose"
C_FILES_MAX=26 # side by side in one folder

# Print the layers that a file may include, directly or through other headers. A layer is fuse/, or a folder
# of src/ or vendor/, with all folders below it.
may_include() { # FILE
	case $1 in
	src/base/*) echo base ;;
	src/entry/*) echo entry ;;
	src/metrics/*) echo "base metrics" ;;
	src/raft/*) echo "base entry raft" ;;
	src/wal/*) echo "base entry metrics roster wal" ;;
	src/model/*) echo "base model" ;;
	src/activity/*) echo "base model activity" ;;
	src/engine/*) echo "base engine rocksdb" ;;
	src/store/records/*) echo "$STORE" ;;
	src/store/snapshot/*) echo "$STORE store/snapshot" ;;
	src/store/sessions/*) echo "$STORE" store/{inodes,sessions} ;;
	src/store/inodes/*) echo "$STORE store/inodes" store/older/{history.h,pace.c} ;;
	src/store/names/*) echo "$STORE" store/{inodes,names} ;;
	src/store/lifetime/*) echo "$STORE" store/{inodes,names,lifetime} ;;
	src/store/past/*) echo "$STORE" store/{sessions,inodes,names,past,older} ;;
	src/store/older/*) echo "$STORE" store/{sessions,inodes,names,lifetime,past,older} ;;
	src/store/watch_backlog/*) echo "$STORE" store/{inodes,watch_backlog} ;;
	src/store/keys/*) echo "$STORE" store/{sessions,inodes,names,lifetime,watch_backlog,keys} ;;
	src/store/ops/*) echo "$STORE" store/{sessions,inodes,names,lifetime,past,older,watch_backlog,keys,ops} ;;
	src/store/machine/*) echo "$STORE store" ;;
	src/store/*/*) ;; # a new folder needs a row
	src/store/*) echo "base model store/interface" ;;
	src/roster/*) echo "base model roster" ;;
	src/wire/*) echo "base model raft wire" ;;
	src/legacy/*) echo "base model metrics raft wal engine store wire legacy" ;;
	src/replica/core/*) echo "$REPLICA" ;;
	src/replica/agreement/*) echo "$REPLICA replica/agreement" ;;
	src/replica/clients/*) echo "$REPLICA" replica/{agreement,clients} ;;
	src/replica/leases/*) echo "$REPLICA" replica/{agreement,clients,leases} ;;
	src/replica/requests/*) echo "$REPLICA" replica/{agreement,clients,leases,requests} ;;
	src/replica/members/*) echo "$REPLICA" replica/{agreement,clients,leases,requests,members} ;;
	src/replica/disk/*) echo "$REPLICA" replica/{agreement,clients,leases,requests,members,disk} ;;
	src/replica/expiry/*) echo "$REPLICA" replica/{agreement,clients,leases,requests,disk,expiry} ;;
	src/replica/sites/*) echo "$REPLICA" replica/{agreement,clients,leases,requests,members,disk,sites} ;;
	src/replica/splits/*) echo "$REPLICA" replica/{agreement,clients,leases,requests,members,splits} ;;
	src/replica/*/*) ;; # a new folder needs a row
	src/replica/*) echo "$REPLICA replica" ;;
	src/tls/*) echo "base entry roster tls" ;;
	src/net/*) echo "base model roster wire legacy tls net" ;;
	src/config/*) echo "base model roster tls config toml" ;;
	src/datadir/*) echo "base model metrics raft wal engine store/interface store/records store/snapshot roster wire legacy tls config datadir" ;;
	src/client/uv/*) echo "base model roster wire tls net config client" ;;
	src/client/*) echo "base model roster wire config client" ;;
	src/status/*) echo "base model metrics wire config client status" ;;
	src/cluster/local/*) echo "$PROCEDURE tls" ;;
	src/cluster/*) echo "$PROCEDURE" ;;
	src/process/runner/*) echo "$PROCEDURE tls process" ;;
	src/process/*) echo "base process" ;;
	src/sync/host/*) echo "$PROCEDURE tls net process sync" ;; # tests new connections
	src/sync/*) echo "$PROCEDURE sync" ;;
	src/plan/*) echo "$PROCEDURE tls plan" ;;
	src/archive/*) echo "$PROCEDURE tls plan archive" ;;
	src/history/*) echo "$PROCEDURE tls sync plan history" ;;
	src/deploy/*) echo "$PROCEDURE tls sync plan archive history deploy" ;;
	src/merge/*) echo "$PROCEDURE plan merge store/interface" ;;
	src/backup/*) echo "$LOCAL backup host/state/host_layout.h" ;;
	src/host/*) echo "$LOCAL process backup host" ;;
	src/sites/*) echo "$LOCAL process host sites" ;;
	src/doctor/*) echo "$LOCAL process sync backup host doctor" ;;
	src/api/codec/*) echo "base model api/codec" ;;
	src/api/exchange/*) echo "$API" ;;
	src/api/transport/*) echo "$API datadir api/transport" ;;
	src/api/methods/*) echo "$API datadir client api/methods" ;;
	src/api/*/*) ;; # a new folder needs a row
	src/api/*) echo "$API api" ;;
	src/node/*) echo "base model metrics raft wal store/interface roster wire legacy replica tls net config datadir client status cluster sync api node" ;;
	src/raftd/*) echo "base model raft roster wire legacy tls config datadir client node raftd" ;;
	src/raftctl/core/*) echo "$RAFTCTL" ;;
	src/raftctl/keys/*) echo "$RAFTCTL raftctl/keys" ;;
	src/raftctl/sync/*) echo "$RAFTCTL" raftctl/{keys,sync} ;;
	src/raftctl/history/*) echo "$RAFTCTL" raftctl/{keys,history} ;;
	src/raftctl/data/*) echo "$RAFTCTL" raftctl/{keys,data} ;;
	src/raftctl/deploy/*) echo "$RAFTCTL" raftctl/{sync,history,deploy} ;;
	src/raftctl/merge/*) echo "$RAFTCTL" raftctl/{history,merge} ;;
	src/raftctl/admin/*) echo "$RAFTCTL" raftctl/{keys,sync,admin} ;;
	src/raftctl/rights/*) echo "$RAFTCTL" raftctl/{keys,admin,rights} ;;
	src/raftctl/local/*) echo "$RAFTCTL raftctl/local" ;;
	src/raftctl/host/*) echo "$RAFTCTL" raftctl/{admin,host} ;;
	src/raftctl/sites/*) echo "$RAFTCTL" raftctl/{admin,host,sites} ;;
	src/raftctl/doctor/*) echo "$RAFTCTL raftctl/doctor" ;;
	src/raftctl/shell/*) echo "$RAFTCTL" raftctl/{admin,shell} ;;
	src/raftctl/monitor/*) echo "$RAFTCTL raftctl/monitor" ;;
	src/raftctl/top/*) echo "$RAFTCTL activity raftctl/top" ;;
	src/raftctl/start/*) echo "$RAFTCTL raftctl/start" ;;
	src/raftctl/delegated/*) echo "$RAFTCTL store/interface raftctl" ;;
	src/raftctl/*/*) ;; # a new folder needs a row
	src/raftctl/*) echo "$RAFTCTL raftctl/start raftctl/commands.def" ;;
	fuse/start/*) echo "base model roster wire tls config datadir/paths.h client node raftctl/delegated fuse" ;; # may also start a node, or be raftctl
	fuse/core/*) echo "base model activity roster wire tls config client fuse/core" ;;
	fuse/*) echo "base model roster wire tls config client fuse" ;;
	esac
}

# Print "A B" for each header B that a file A includes, directly or through other headers.
list_headers() { # FILE...
	gcc -MM -std=c23 -D_GNU_SOURCE "$@" | tr -s ' \\\n' '\n' |
		sed -E ':again; s|/\./|/|; t again; s|[^/]+/\.\./||; t again' | # a/../b is b
		awk '/:$/ { getline file; next } NF { print file, $0 }'
}

# Read pairs of files, and print those in which the first file may not know the second one.
find_forbidden() { # VERB
	local file other last='' allowed layer
	while read -r file other; do
		if [ "$file" != "$last" ]; then
			last=$file
			allowed=$(may_include "$file")
			allowed=${allowed/model/entry model} # the model builds on src/entry/
		fi
		case $other in
		src/store/*/*) layer=${other#*/} ;;
		src/store/*) layer=store/interface ;;
		src/* | vendor/*) layer=${other#*/} ;;
		*) layer=$other ;;
		esac
		while [[ $layer == */* && " $allowed " != *" $layer "* ]]; do layer=${layer%/*}; done
		[[ -z $allowed || " $allowed " == *" $layer "* ]] || echo "$file $1 $other"
	done
}

# Read pairs of files, and print those that break the order of TOPICS. A part that is not listed may use all others, as
# the files directly in the folder may.
find_disorder() {
	awk -v topics="$TOPICS" '
		function place(file, folder,    part) {
			part = substr(file, length(folder) + 2)
			sub("/.*", "", part)
			return (folder, part) in rank ? rank[folder, part] : 1000
		}
		BEGIN {
			for (i = split(topics, lines, "\n"); i > 0; i--)
				for (j = split(lines[i], words, " "); j > 1; j--) {
					folders[words[1]]
					rank[words[1], words[j]] = words[j] ~ /\.h$/ ? 0 : j
				}
		}
		{
			for (folder in folders)
				if (index($1, folder "/") == 1 && index($2, folder "/") == 1 && place($2, folder) > place($1, folder))
					print $1, "includes", $2
		}'
}

# Print "A B" for each #include line, both without their suffix: a .c file and its header are one part.
list_includes() { # FILE...
	grep -Ho '^#include "[^"]*' "$@" |
		sed -E 's|^(.*/)([^/]*)\.[ch]:#include "(.*)\.h$|\1\2 \1\3|; :again; s|[^/ ]+/\.\./||; t again'
}

# Read pairs of files, and print the circles that they form outside the given folders.
find_circles() { # FOLDER...
	local IFS='|'
	{ grep -vE "^($*)/" | tsort >/dev/null; } 2>&1
}

mapfile -t files < <(find src fuse -name '*.[ch]' | sort)

out=$(for file in "${files[@]}"; do [ -n "$(may_include "$file")" ] || echo "${file%/*}/"; done | sort -u)
[ -z "$out" ] || fail "these folders belong to no layer. Add them to may_include() in scripts/layers.sh and to ARCHITECTURE.md:"$'\n'"$out"

headers=$(list_headers "${files[@]}") || fail "gcc could not follow the includes: see its message above"
out=$({ find_forbidden includes <<<"$headers"; find_disorder <<<"$headers"; } | sort -u)
[ -z "$out" ] || fail "includes that the layers forbid (to see through which header: gcc -H -fsyntax-only FILE):"$'\n'"$out"

out=$(printf '%s\n' "${files[@]}" | sed -n 's|/[^/]*\.c$||p' | sort | uniq -c | awk -v most=$C_FILES_MAX '$1 > most { print $2 }')
[ -z "$out" ] || fail "these folders have more than $C_FILES_MAX C files side by side. Divide them by topic:"$'\n'"$out"

# The store's interface declares functions of all its folders, so there a call can break the layers without an include.
out=$(find src/store -name '*.c' -exec awk -f scripts/calls.awk {} + | sort | find_forbidden calls)
[ -z "$out" ] || fail "calls that the layers forbid:"$'\n'"$out"

# No folder has a circle of calls or of includes, except for those that are named here. In most of them, the files
# share one header or one struct. The calls are read from the text: calls through a pointer or a macro are not seen.
out=$(awk -f scripts/calls.awk "${files[@]}" | find_circles src/raft)
[ -z "$out" ] || fail "these files call each other in a circle:"$'\n'"$out"
out=$(list_includes "${files[@]}" | find_circles src/{base,raft,replica,tls,wal})
[ -z "$out" ] || fail "these files include each other in a circle:"$'\n'"$out"

# Only the engine uses RocksDB.
out=$(grep -rn --include='*.[ch]' '#include <rocksdb/' src fuse | grep -v '^src/engine/')
[ -z "$out" ] || fail "only src/engine/ may use RocksDB:"$'\n'"$out"

# Only src/base/process/subprocess.c starts processes. libuv starts the notifier, because the mount's loop must see its end.
starts='(v?fork|forkpty|clone|daemon|f?exec[lv]p?e?|execveat|posix_spawnp?|popen|system|uv_spawn)'
out=$(grep -HnP "(?<![\w.>])$starts\((?![23]\))" "${files[@]}" | grep -vE '^src/base/process/subprocess\.c:|^fuse/notify/notify\.c:.*uv_spawn')
[ -z "$out" ] || fail "only src/base/process/subprocess.c may start processes:"$'\n'"$out"

# The consensus core is a pure function.
out=$(grep -rnE --include='*.[ch]' '#include <(uv|time|pthread|unistd|stdio|sys/|rocksdb|fuse)' src/raft 2>&1)
[ -z "$out" ] || fail "src/raft/ must stay pure:"$'\n'"$out"

# A replica, a client and the rules of the roster have no threads, sockets, clocks or randomness of their own.
out=$(grep -rnE --include='*.[ch]' --exclude-dir={uv,host,directory} '#include (<(uv|time|pthread|sys/|unistd|openssl)|"(.*base/clock|uv/))' \
	src/replica src/client src/sync src/roster 2>&1)
[ -z "$out" ] || fail "src/replica/, src/client/, src/sync/ and src/roster/ must not know the machine that they run on:"$'\n'"$out"

# The simulator runs these procedures, so they use the clock of their cluster.
out=$(grep -rnE --include='*.[ch]' --exclude-dir=local '#include <(uv|time|pthread)\.h>|\bclock_(mono|real)_' \
	src/cluster src/merge src/host/procedures 2>/dev/null)
[ -z "$out" ] || fail "these procedures must not know the machine that they run on:"$'\n'"$out"

# Only raftctl knows its command line and its exit codes, and only it talks to the user.
out=$(grep -HnE '\bstruct ctl\b|\bCTL_(DONE|NO|USAGE|NO_ANSWER|REFUSED)\b' "${files[@]}" | grep -v '^src/raftctl/')
[ -z "$out" ] || fail "only src/raftctl/ may know struct ctl and its exit codes:"$'\n'"$out"
out=$(grep -rnE --include='*.c' '\b(printf|puts)\(|(print|printf|puts|putc|write)\(.*\bstd(out|err)\b' \
	src/{cluster,sync,plan,archive,history,deploy,merge,backup,host,sites,doctor} 2>/dev/null)
[ -z "$out" ] || fail "a procedure must not print. Return a result, or use its struct dialog:"$'\n'"$out"

# The core of a mount reaches the machine only through core/shell.h.
out=$(grep -rnE --include='*.[ch]' '#include (<(uv|pthread|unistd|dirent|signal|sys/(syscall|ioctl|uio))|".*base/clock)' fuse/core 2>&1)
[ -z "$out" ] || fail "fuse/core/ must not know the machine it runs on:"$'\n'"$out"

[ "$bad" -eq 0 ] && echo "layers: ${#files[@]} files keep to their layers"
exit "$bad"
