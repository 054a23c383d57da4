/* Fuzzes the parser of frames, the pacer and the decoders. The fuzzer first corrects the
 * checksum of each complete frame, because otherwise no input would reach the decoders. */
#include <stdlib.h>
#include <string.h>
#include "../../src/base/check.h"
#include "../../src/base/crc.h"
#include "../../src/base/mem.h"
#include "../../src/wire/link/pacer.h"
#include "../support/decode_all.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static void put_checksum_right(uint8_t *p, size_t n)
{
	size_t len = n >= FRAME_HEADER_BYTES ? get_le32(p) : SIZE_MAX;

	if (len <= FRAME_PAYLOAD_MAX && len <= n - FRAME_HEADER_BYTES)
		put_le32(p + 8, crc32c(crc32c(0, p, 8), p + FRAME_HEADER_BYTES, len));
}

/* Send each frame back, so that the input's receipts have marks to answer. */
static void pace_frame(struct pacer *pacer, struct frame f, uint64_t now_ms)
{
	struct buf whole = {0}, echo = {0}, out = {0};
	struct rfs_err err = {0};
	const int rc = pacer_receive(pacer, &f, &whole, &out, now_ms, &err);

	rfs_check(rc < 0 ? err.code == rc : err.code == 0);
	if (rc > 0)
		buf_put(&echo, f.payload - FRAME_HEADER_BYTES, FRAME_HEADER_BYTES + (size_t)f.len);
	while (pacer_send(pacer, &echo, &out, now_ms))
		continue;
	buf_free(&whole);
	buf_free(&echo);
	buf_free(&out);
}

/* Parse all complete frames in `p`, and pass their payloads to the decoders. Returns how many bytes
 * were used. */
static size_t take_stream(uint8_t *p, size_t n)
{
	struct pacer pacer = {.window.uplink = &(struct uplink){0}};
	size_t at = 0;

	while (at < n) {
		struct rfs_err err = {0};
		struct frame f;
		size_t used;
		int rc;

		put_checksum_right(p + at, n - at);
		rc = frame_parse(p + at, n - at, &f, &used, &err);
		rfs_check(rc < 0 ? err.code == rc && err.msg[0] != '\0' : err.code == 0);
		if (rc <= 0) {
			rfs_check(rc < 0 || used == 0 || used > n - at);
			break;
		}
		rfs_check(used == FRAME_HEADER_BYTES + (size_t)f.len && used <= n - at);
		(void)decode_all(f.payload, f.len);
		pace_frame(&pacer, f, at);
		at += used;
	}
	pacer_free(&pacer);
	return at;
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	struct rfs_err err = {0};
	struct frame f;
	size_t used;
	uint8_t *copy;

	(void)frame_parse(data, size, &f, &used, &err);
	if (size == 0)
		return 0;
	copy = mem_dup(data, size);
	(void)take_stream(copy, size);
	free(copy);
	return 0;
}
