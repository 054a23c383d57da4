"""raftfs needs no feature that a build of libfuse may lack."""

import fcntl

from handovers import hand_over
from harness import Mount, equal, run, text_of
from lock_checks import try_flock

# libfuse 3.18.3 refuses in this way, unless it was built with -Denable-custom-io=true. The name depends on the headers.
WITHOUT_CUSTOM_IO = b"""
#include <errno.h>
int fuse_session_custom_io(void) { return -ENOTSUP; }
int fuse_session_custom_io_30(void) { return -ENOTSUP; }
int fuse_session_custom_io_317(void) { return -ENOTSUP; }
"""


def test_a_mount_and_its_handover_work_if_libfuse_has_no_custom_io(env, shared):
    library = env.dir / "refusal.so"
    compiled = run(["cc", "-shared", "-fPIC", "-x", "c", "-o", library, "-"], env.dir, data=WITHOUT_CUSTOM_IO)
    equal(compiled.returncode, 0, f"exit code of the compiler: {text_of(compiled)}")
    variables = {"LD_PRELOAD": str(library), "ASAN_OPTIONS": "verify_asan_link_order=0"}
    m = Mount(env.dir, "limited", ["--cluster", shared.cluster.toml], env=variables)
    name = "without-custom-io"
    with open(m / name, "wb", buffering=0) as f:
        fcntl.flock(f, fcntl.LOCK_EX)
        f.write(b"before ")
        hand_over(m)
        f.write(b"after")
        equal(try_flock(m / name), "EAGAIN", "taking the held lock")
    equal((m / name).read_text(), "before after", "the file")
    (m / name).unlink()
    m.stop()
