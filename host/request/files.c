/* See host/request/files.h. */
#include "host/request/files.h"
#include "ops/cypher/statement.h"
#include "ops/document.h"
#include "platform/files/stream_record.h"
#include "platform/reason.h"
#include <stdlib.h>
#include <string.h>

void host_bundle_put(st_json *json, const pf_input_part *parts, uint32_t count)
{
    op_put_array(json, "bundle");
    for (uint32_t i = 0; i < count; i++) {
        st_json_object(json);
        op_put_text(json, "name", parts[i].name);
        op_put_number(json, "bytes", parts[i].size);
        st_json_object_end(json);
    }
    st_json_array_end(json);
}

sluice_status host_output_open(pf_scratch **ret_file, sluice_error *err)
{
    PF_TRY(pf_scratch_open(ret_file, err));
    return pf_scratch_append(*ret_file, "", 1, err);
}

sluice_status host_output_read(pf_scratch *file, uint64_t offset, void *bytes, size_t room, size_t *ret_got,
                               bool *ret_unwritten, sluice_error *err)
{
    PF_TRY(pf_scratch_read_at(file, offset, bytes, room, ret_got, err));
    *ret_unwritten = offset == 0 && *ret_got > 0 && *(const char *)bytes == '\0';
    return SLUICE_OK;
}

/* The sizes are the client's word. Wrong ones only make it read its own file wrongly. */
static bool give_bundle(host_files *files, const st_node *list, int descriptor)
{
    uint32_t count = 0;
    uint64_t offset = 0;
    if (files->parts || !list || list->kind != ST_NODE_ARRAY)
        return true;
    files->parts = calloc((size_t)list->count + 1, sizeof *files->parts);
    for (const st_node *item = list->first; files->parts && item; item = item->next) {
        pf_input_part part = {op_member_text(item, "name"), offset, op_member_number(item, "bytes")};
        if (!part.name || part.size > INT64_MAX - offset)
            break;
        files->parts[count++] = part;
        offset += part.size;
    }
    pf_inputs_give_parts(files->parts, count, descriptor);
    return files->parts != NULL;
}

bool host_files_begin(host_files *files, const st_node *params, const int *descriptors)
{
    const st_node *inputs = op_member(params, "inputs");
    uint32_t count = 0;
    *files = (host_files){.output = -1};
    if (!inputs || inputs->kind != ST_NODE_ARRAY)
        return true;
    files->names = calloc((size_t)inputs->count + 1, sizeof *files->names);
    if (!files->names)
        return false;
    for (const st_node *name = inputs->first; name; name = name->next, count++) {
        files->names[count] = name->text;
        if (strcmp(name->text, HOST_OUTPUT) == 0)
            files->output = descriptors[count];
        if (strcmp(name->text, HOST_BUNDLE) == 0 &&
            !give_bundle(files, op_member(params, "bundle"), descriptors[count]))
            return false;
    }
    pf_inputs_give(files->names, descriptors, count);
    return true;
}

void host_files_end(host_files *files)
{
    pf_inputs_give(NULL, NULL, 0);
    pf_inputs_give_parts(NULL, 0, -1);
    pf_output_give(NULL, -1);
    free(files->names);
    free(files->parts);
}

bool host_files_are_repeatable(const st_node *params)
{
    for (const st_node *name = op_member_first(params, "inputs"); name; name = name->next) {
        const bool has_no_position =
            strcmp(name->text, HOST_BUNDLE) == 0 || strcmp(name->text, OP_DIRECTORY_INPUT) == 0;
        if (!has_no_position && strcmp(name->text, HOST_OUTPUT) != 0 && !pf_input_is_repeatable(name->text))
            return false;
    }
    return true;
}

void host_hide_path(const char *graph_path, sluice_error *err)
{
    if (strstr(err->text, graph_path))
        err->text[0] = '\0';
    if (strstr(err->hint, graph_path))
        err->hint[0] = '\0';
}

void host_hint_at_restore(sluice_error *err)
{
    if (pf_error_is(err, PF_REASON_NO_GRAPH))
        pf_hint(err, "if the host has lost this graph, its operator brings it back with `sluice host restore`");
}
