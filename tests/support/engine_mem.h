/* An engine whose database is in memory, for tests and the simulator. Its write() may run only in
 * the thread that owns the engine. */
#ifndef RFS_TESTS_ENGINE_MEM_H
#define RFS_TESTS_ENGINE_MEM_H

#include "../../src/engine/engine.h"

struct store_engine *engine_mem_open(void);

#endif
