/* Fuzzes a connection of etcd's API with arbitrary bytes; see tests/support/echo_api.h. */
#include "../support/echo_api.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	echo_api_run_bytes(data, size);
	return 0;
}
