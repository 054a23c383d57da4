/* Fuzzes the parsers of etcd's API. Each must produce valid steps, or an error that is valid JSON.
 */
#include <jansson.h>
#include <stdlib.h>
#include "../../src/api/codec/kv_request.h"
#include "../../src/api/methods/watch.h"
#include "../../src/base/check.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static void check_error(const struct api_error *error)
{
	struct buf text = {0};
	json_t *json;

	api_error_emit(error, &text);
	json = json_loadb((const char *)text.data, text.len, 0, NULL);
	rfs_check(json_string_length(json_object_get(json, "error")) > 0);
	json_decref(json);
	buf_free(&text);
}

static void check_steps(const struct buf *steps, enum kv_access access)
{
	struct reader r = reader_of(steps->data, steps->len);
	struct etcd_step step;

	for (uint32_t expected = 1; expected > 0; expected--) {
		rfs_check(etcd_step_next(&r, &step));
		rfs_check(access == KV_CHANGE ||
		          (step.kind != ETCD_PUT && step.kind != ETCD_DELETE));
		expected += step.n_compare + step.n_success + step.n_failure;
	}
	rfs_check(reader_left(&r) == 0);
}

static void check_error_and_release(struct body *body)
{
	if (body->error->code != API_OK)
		check_error(body->error);
	body_release(body);
}

static void parse_as_kv(enum api_format format, enum etcd_dialect dialect, const uint8_t *data,
                        size_t size)
{
	for (enum etcd_step_kind kind = ETCD_RANGE; kind <= ETCD_TXN; kind++) {
		struct api_error error = {0};
		struct body body = body_of(format, data, size, &error);
		struct buf steps = {0};
		enum kv_access access = kv_request_parse(&body, kind, dialect, &steps);

		if (error.code == API_OK)
			check_steps(&steps, access);
		check_error_and_release(&body);
		buf_free(&steps);
	}
}

static void parse_as_watches(enum api_format format, const uint8_t *data, size_t size)
{
	struct api_error error = {0};
	struct body body = body_of(format, data, size, &error);

	while (body_has_more(&body))
		free(watch_parse(body_next(&body), 1));
	check_error_and_release(&body);
}

/* Parse the input, as JSON and as protobuf, as each kind of request. */
int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	parse_as_kv(API_JSON, ETCD_LOOSE, data, size);
	parse_as_watches(API_JSON, data, size);
	parse_as_kv(API_PROTOBUF, ETCD_EXACT, data, size);
	parse_as_watches(API_PROTOBUF, data, size);
	return 0;
}
