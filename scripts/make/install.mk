# Installs raftfs. The packages and the archive also use install-files.

.PHONY: install install-files

DESTDIR   ?=
PREFIX    ?= /usr/local
BINDIR    ?= $(PREFIX)/bin
MANDIR    ?= $(PREFIX)/share/man
DOCDIR    ?= $(PREFIX)/share/doc/raftfs
SHAREDIR  ?= $(PREFIX)/share/raftfs
RULESDIR  ?= $(PREFIX)/share/raftfs/prometheus
COMPDIR   ?= $(PREFIX)/share/bash-completion/completions
ZSHDIR    ?= $(PREFIX)/share/zsh/site-functions
# Debian's fish does not search /usr/local, unless $XDG_DATA_DIRS names it.
FISH_ETC  := $(and $(if $(DESTDIR),,yes),$(filter /usr/local,$(PREFIX)),$(shell [ -w /etc/fish/completions ] && echo /etc/fish/completions))
FISHDIR   ?= $(or $(FISH_ETC),$(PREFIX)/share/fish/vendor_completions.d)
# Where mount(8), systemd and its friends look, whatever the prefix is.
HELPERDIR ?= /usr/sbin
UNITDIR   ?= /usr/lib/systemd/system
USERSDIR  ?= /usr/lib/sysusers.d
TMPDIR_D  ?= /usr/lib/tmpfiles.d
INSTALL_DATA := install -m 0644

OWN_DIRS    := BINDIR MANDIR DOCDIR SHAREDIR RULESDIR COMPDIR ZSHDIR FISHDIR
SYSTEM_DIRS := HELPERDIR UNITDIR USERSDIR TMPDIR_D
DOC_TOPICS  := guide reference internals
UNITS       := raftd@.service raftfs@.service raftfs-sync@.service raftfs-sync-prepare@.service raftfs-backup.service raftfs-backup.timer

# dash and zsh pass PREFIX=~/.local without expanding the ~.
expand_home = $(subst <start>~,$(HOME),<start>$(1))
$(foreach d,DESTDIR $(OWN_DIRS) $(SYSTEM_DIRS), \
	$(if $(and $(HOME),$(filter ~ ~/%,$(firstword $($(d))))),$(eval override $(d) := $$(call expand_home,$$($(d))))))

# Without root and without DESTDIR, a system directory is left out if the user has not chosen it and cannot write to it.
is_left_out = $(and $(if $(DESTDIR),,yes),$(filter file,$(origin $(1))), \
	$(shell [ "$$(id -u)" = 0 ] || scripts/check-writable.sh '$($(1))' 2>/dev/null || echo yes))
LEFT_OUT := $(if $(filter install-files,$(MAKECMDGOALS)),$(strip $(foreach d,$(SYSTEM_DIRS),$(if $(call is_left_out,$(d)),$(d)))))
unless_left_out = $(if $(filter $(1),$(LEFT_OUT)),,$(2))
CONTENT_HELPERDIR := mount.raftfs, for /etc/fstab and `mount -t raftfs`
CONTENT_UNITDIR   := the systemd units; without them, `raftctl init` and `raftctl join` need --foreground
CONTENT_USERSDIR  := the system user of the units
CONTENT_TMPDIR_D  := the directories of the units

INSTALL_DIRS = $(foreach d,$(filter-out MANDIR $(LEFT_OUT),$(OWN_DIRS) $(SYSTEM_DIRS)),'$(DESTDIR)$($(d))') \
	$(foreach d,man1 man5 man8,'$(DESTDIR)$(MANDIR)/$(d)') \
	$(foreach d,$(DOC_TOPICS) examples examples/containers $(shell find examples/recipes -type d),'$(DESTDIR)$(DOCDIR)/$(d)')

## install: install the programs and the manuals below DESTDIR and PREFIX; as root, also the systemd units and mount.raftfs
install: all
	@$(MAKE) --no-print-directory install-files
install-files:
	@scripts/check-writable.sh $(INSTALL_DIRS) || \
		{ echo 'Nothing was installed. Run this as root, or choose another prefix: make install PREFIX="$$HOME/.local"' >&2; exit 1; }
	@umask 022 && mkdir -p $(INSTALL_DIRS)
	install -m 0755 $(PROGRAMS) '$(DESTDIR)$(BINDIR)/'
	install -m 0755 contrib/etcd-copy '$(DESTDIR)$(SHAREDIR)/'
	$(call unless_left_out,HELPERDIR,ln -sfr '$(DESTDIR)$(BINDIR)/raftfs' '$(DESTDIR)$(HELPERDIR)/mount.raftfs')
	$(INSTALL_DATA) docs/man/*.1 '$(DESTDIR)$(MANDIR)/man1/'
	$(INSTALL_DATA) docs/man/*.5 '$(DESTDIR)$(MANDIR)/man5/'
	$(INSTALL_DATA) docs/man/*.8 '$(DESTDIR)$(MANDIR)/man8/'
	for p in raftd raftfs raftctl; do $(INSTALL_DATA) contrib/completion/raftfs.bash "$(DESTDIR)$(COMPDIR)/$$p" && \
		$(INSTALL_DATA) contrib/completion/raftfs.zsh "$(DESTDIR)$(ZSHDIR)/_$$p" && \
		$(INSTALL_DATA) contrib/completion/raftfs.fish "$(DESTDIR)$(FISHDIR)/$$p.fish" || exit 1; done
	$(call unless_left_out,UNITDIR,for u in $(UNITS); do unit='$(DESTDIR)$(UNITDIR)'/$$u; \
		rm -f "$$unit" && sed 's|@bindir@|$(BINDIR)|' contrib/systemd/$$u >"$$unit" && chmod 0644 "$$unit" || exit 1; done)
	$(call unless_left_out,USERSDIR,$(INSTALL_DATA) contrib/systemd/raftfs.sysusers '$(DESTDIR)$(USERSDIR)/raftfs.conf')
	$(call unless_left_out,TMPDIR_D,$(INSTALL_DATA) contrib/systemd/raftfs.tmpfiles '$(DESTDIR)$(TMPDIR_D)/raftfs.conf')
	$(INSTALL_DATA) contrib/prometheus/raftfs.rules.yml '$(DESTDIR)$(RULESDIR)/'
	$(INSTALL_DATA) README.md ARCHITECTURE.md CHANGELOG.md SECURITY.md docs/*.png docs/*.svg '$(DESTDIR)$(DOCDIR)/'
	$(INSTALL_DATA) docs/README.md '$(DESTDIR)$(DOCDIR)/MANUAL.md'
	$(INSTALL_DATA) -D -t '$(DESTDIR)$(DOCDIR)/examples/containers' examples/containers/*.yaml
	cp -R --remove-destination examples/recipes '$(DESTDIR)$(DOCDIR)/examples/'
	find examples/recipes -type f | (cd '$(DESTDIR)$(DOCDIR)' && xargs chmod u=rwX,go=rX)
	for d in $(DOC_TOPICS); do $(INSTALL_DATA) -D -t "$(DESTDIR)$(DOCDIR)/$$d" docs/$$d/*.md || exit 1; done
	$(INSTALL_DATA) cluster.toml examples/*.toml contrib/systemd/mnt-raft.mount contrib/grafana.json \
		'$(DESTDIR)$(DOCDIR)/examples/'
	@$(if $(LEFT_OUT),printf '%s\n' 'raftfs is installed in $(BINDIR). These parts need root and were left out:' \
		$(foreach d,$(LEFT_OUT),'  $($(d)): $(CONTENT_$(d))') 'To install them too: sudo make install')
