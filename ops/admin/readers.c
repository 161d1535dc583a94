#include "ops/admin/readers.h"
#include "coord/control/readers.h"
#include "ops/output/text.h"

static sluice_status put_reader(void *context, const co_reader *reader, sluice_error *err)
{
    st_json *json = context;
    (void)err;
    st_json_object(json);
    op_put_text(json, "branch", reader->branch);
    op_put_number(json, "generation", reader->generation);
    op_put_number(json, "head", reader->head);
    if (reader->process.pid) {
        op_put_number(json, "pid", reader->process.pid);
        op_put_text(json, "process", reader->process.command);
    }
    st_json_object_end(json);
    return SLUICE_OK;
}

sluice_status op_put_readers(op_call *call, sluice_error *err)
{
    op_put_array(&call->json, "readers");
    PF_TRY(co_readers_list(call->graph, put_reader, &call->json, err));
    st_json_array_end(&call->json);
    return SLUICE_OK;
}

sluice_status op_put_holder(void *context, const co_holder *holder, sluice_error *err)
{
    st_json *json = context;
    (void)err;
    st_json_object(json);
    op_put_text(json, "kind", holder->kind);
    op_put_text(json, "name", holder->name);
    if (holder->reader && holder->reader->process.pid) {
        op_put_number(json, "pid", holder->reader->process.pid);
        op_put_text(json, "process", holder->reader->process.command);
    }
    if (holder->expires_us) {
        char text[OP_TIME_TEXT];
        op_time_text(holder->expires_us, text);
        op_put_text(json, "expires", text);
    }
    st_json_object_end(json);
    return SLUICE_OK;
}
