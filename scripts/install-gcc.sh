#!/bin/sh
# Install GCC 16 from conda-forge, set up to compile for this system's own libraries. Needs micromamba, and no root.
# usage: scripts/install-gcc.sh [ARCH [DIR]]
# ARCH is amd64 or arm64. The default is this machine's; the other one gets a cross compiler, such as aarch64-linux-gnu-gcc.
# The compilers go to DIR/bin. The default DIR is .gcc in this tree, where make finds them.
# Does nothing if DIR has the compiler. To update it, delete DIR first. DIR can be moved.
set -eu

fail() {
	echo "scripts/install-gcc.sh: $*" >&2
	exit 1
}

case ${1:-$(uname -m)} in
amd64 | x86_64) cpu=x86_64 platform=linux-64 ;;
arm64 | aarch64) cpu=aarch64 platform=linux-aarch64 ;;
*) fail "the architecture must be amd64 or arm64, not '${1:-$(uname -m)}'" ;;
esac
dir=${2:-$(dirname "$0")/../.gcc}
conda_name=$cpu-conda-linux-gnu

if [ "$cpu" = "$(uname -m)" ]; then
	prefix='' version='=16' runtime='libgcc=16 libstdcxx=16 libsanitizer=16' tools=gcov
else
	# conda-forge's cross compilers appear later than its native ones. check-compiler.sh says which versions are enough.
	prefix=$cpu-linux-gnu- version='' runtime='' tools='ar ld nm objcopy objdump readelf strip'
fi

# --no-deps leaves out conda-forge's C library and its libzstd, which the linker would prefer to this system's.
download() {
	# shellcheck disable=SC2086 # $runtime is a list
	micromamba create --yes --quiet --override-channels --channel conda-forge --no-deps --prefix "$dir/$cpu" \
		"gcc_impl_$platform$version" "gxx_impl_$platform$version" "libgcc-devel_$platform$version" \
		"libstdcxx-devel_$platform$version" "binutils_impl_$platform" "ld_impl_$platform" $runtime
}

# micromamba's files are hard links into its cache, so this replaces them and never writes into them.
adapt_to_system() {
	gcc=$dir/$cpu/bin/$conda_name-gcc
	own_files=$(dirname "$("$gcc" -print-libgcc-file-name)")
	# conda-forge's GCC writes its own directory into each program as an RPATH.
	sed -i 's/%{!static:-rpath [^}]*}//' "$own_files/specs"
	# Debian keeps headers and libraries in a folder for each architecture.
	[ -n "$("$gcc" -print-multiarch)" ] || printf '\n*multilib:\n.:../lib:%s-linux-gnu ;\n\n' "$cpu" >>"$own_files/specs"
	# Let -lstdc++ mean what CXX_LIBS in scripts/make/compilers.mk does, so that earlier releases and the mutants also start.
	if [ -z "$prefix" ] && [ -e "/usr/lib/$cpu-linux-gnu/libstdc++.so.6" ]; then
		rm -f "$own_files/libstdc++.so"
		echo "INPUT(/usr/lib/$cpu-linux-gnu/libstdc++.so.6 libstdc++.a)" >"$own_files/libstdc++.so"
	fi
}

write_wrapper() { # NAME
	cat >"$dir/bin/new" <<END
#!/bin/sh
script=\$(readlink -f "\$0")
exec "\${script%/bin/*}/$cpu/bin/$conda_name-$1" --sysroot=/ "\$@"
END
	chmod 0755 "$dir/bin/new"
	mv "$dir/bin/new" "$dir/bin/$prefix$1"
}

[ ! -x "$dir/bin/${prefix}gcc" ] || exit 0
command -v micromamba >/dev/null ||
	fail "GCC comes from conda-forge, and micromamba is missing. To install it, see https://mamba.readthedocs.io"
mkdir -p "$dir/bin"
dir=$(realpath "$dir")
exec 9>"$dir/lock" # another build may need the same compiler right now
flock 9
[ ! -x "$dir/bin/${prefix}gcc" ] || exit 0

echo "Installing ${prefix}gcc from conda-forge in $dir"
[ -e "$dir/.gitignore" ] || echo '*' >"$dir/.gitignore"
rm -rf "${dir:?}/$cpu"
download || fail "micromamba could not install GCC. See its messages above."
adapt_to_system
for tool in $tools; do
	ln -sf "../$cpu/bin/$conda_name-$tool" "$dir/bin/$prefix$tool"
done
# gcc comes last, because it marks the installation as complete.
for name in c++ cc g++ gcc; do
	write_wrapper "$name"
done
"$dir/bin/${prefix}gcc" --version | head -1
