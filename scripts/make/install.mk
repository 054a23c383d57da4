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
# Where mount(8), systemd and its friends look, whatever the prefix is.
HELPERDIR ?= /usr/sbin
UNITDIR   ?= /usr/lib/systemd/system
USERSDIR  ?= /usr/lib/sysusers.d
TMPDIR_D  ?= /usr/lib/tmpfiles.d
INSTALL_DATA := install -m 0644

## install: install the programs, the manuals and the systemd units below DESTDIR and PREFIX
install: all install-files
install-files:
	install -d $(foreach d,$(BINDIR) $(HELPERDIR) $(MANDIR)/man1 $(MANDIR)/man5 $(MANDIR)/man8 $(DOCDIR)/examples \
		$(SHAREDIR) $(RULESDIR) $(COMPDIR) $(UNITDIR) $(USERSDIR) $(TMPDIR_D),'$(DESTDIR)$(d)')
	install -m 0755 $(PROGRAMS) '$(DESTDIR)$(BINDIR)/'
	install -m 0755 contrib/etcd-copy '$(DESTDIR)$(SHAREDIR)/'
	ln -sfr '$(DESTDIR)$(BINDIR)/raftfs' '$(DESTDIR)$(HELPERDIR)/mount.raftfs'
	$(INSTALL_DATA) docs/man/*.1 '$(DESTDIR)$(MANDIR)/man1/'
	$(INSTALL_DATA) docs/man/*.5 '$(DESTDIR)$(MANDIR)/man5/'
	$(INSTALL_DATA) docs/man/*.8 '$(DESTDIR)$(MANDIR)/man8/'
	for p in raftd raftfs raftctl; do $(INSTALL_DATA) contrib/completion/raftfs.bash "$(DESTDIR)$(COMPDIR)/$$p" || exit 1; done
	for u in raftd@.service raftfs@.service raftfs-sync@.service raftfs-sync-prepare@.service raftfs-backup.service raftfs-backup.timer; do \
		sed 's|@bindir@|$(BINDIR)|' contrib/systemd/$$u >"$(DESTDIR)$(UNITDIR)/$$u" && \
		chmod 0644 "$(DESTDIR)$(UNITDIR)/$$u" || exit 1; done
	$(INSTALL_DATA) contrib/systemd/raftfs.sysusers '$(DESTDIR)$(USERSDIR)/raftfs.conf'
	$(INSTALL_DATA) contrib/systemd/raftfs.tmpfiles '$(DESTDIR)$(TMPDIR_D)/raftfs.conf'
	$(INSTALL_DATA) contrib/prometheus/raftfs.rules.yml '$(DESTDIR)$(RULESDIR)/'
	$(INSTALL_DATA) README.md ARCHITECTURE.md CHANGELOG.md SECURITY.md docs/*.png docs/*.svg '$(DESTDIR)$(DOCDIR)/'
	$(INSTALL_DATA) docs/README.md '$(DESTDIR)$(DOCDIR)/MANUAL.md'
	$(INSTALL_DATA) -D -t '$(DESTDIR)$(DOCDIR)/examples/containers' examples/containers/*.yaml
	cp -R examples/recipes '$(DESTDIR)$(DOCDIR)/examples/'
	chmod -R u=rwX,go=rX '$(DESTDIR)$(DOCDIR)/examples/recipes'
	for d in start use operate reference internals; do $(INSTALL_DATA) -D -t "$(DESTDIR)$(DOCDIR)/$$d" docs/$$d/*.md || exit 1; done
	$(INSTALL_DATA) cluster.toml examples/*.toml contrib/systemd/mnt-raft.mount contrib/grafana.json \
		'$(DESTDIR)$(DOCDIR)/examples/'
