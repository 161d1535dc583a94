/*
 * Any bytes on a gateway's link (host/request/frame.h). A statement's frame is refused, or decodes to a request with a token
 * that a line could hold too. A reply's frame is refused, or is written again as the same bytes.
 */
#include "host/request/frame.h"
#include "ops/document.h"
#include "support.h"
#include <string.h>

static void check_statement(const uint8_t *bytes, size_t length)
{
    host_message frame, line;
    pf_buffer json = {0};
    const char *problem = NULL;
    const sluice_status status = host_message_parse((const char *)bytes, length, &frame, &problem, NULL);
    if (status != SLUICE_OK) {
        fuzz_demand(problem || status == SLUICE_RESOURCE_LIMIT);
        return;
    }
    fuzz_demand(op_member_text(op_member(frame.root, "params"), "token") != NULL);
    const sluice_status written = st_node_write(frame.root, ST_JSON_DEPTH, &json, NULL);
    fuzz_demand(written == SLUICE_OK || frame.tree); /* the earlier statements may nest too deeply */
    if (!frame.tree) {
        fuzz_demand(host_message_parse((const char *)json.data, json.length, &line, &problem, NULL) == SLUICE_OK);
        host_message_free(&line);
    }
    pf_buffer_free(&json);
    host_message_free(&frame);
}

static void check_reply(const uint8_t *bytes, size_t length)
{
    host_framed_reply reply;
    pf_buffer again = {0};
    if (length > HOST_FIELD_MAX || !host_frame_read_reply(bytes, length, &reply))
        return;
    fuzz_demand(host_frame_put_reply(&reply, &again, NULL) == SLUICE_OK);
    fuzz_demand(again.length == length + 1 && memcmp(again.data, bytes, length) == 0);
    pf_buffer_free(&again);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    for (const uint8_t *end; (end = host_find_message_end(data, size)); data = end + 1) {
        const size_t length = (size_t)(end - data);
        fuzz_demand(length < size && !host_find_message_end(data, length));
        if (host_is_frame(data, length)) {
            check_statement(data, length);
            check_reply(data, length);
        }
        size -= length + 1;
    }
    return 0;
}
