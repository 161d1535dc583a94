/*
 * The body of a request. Inputs and large content go to temporary files without a name; the job gets their descriptors.
 * An input's name only labels it in errors and gives its format.
 */
#include "host/api/api.h"
#include "store/format/utf8.h"
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#define MULTIPART_BUFFER (UINT32_C(256) << 10)
#define NODES_MAX        60000u /* fewer than the supervisor takes */
#define LABEL_BYTES      1024u

static const char *extension_of(const char *content_type)
{
    for (const api_format *format = api_formats; format->name; format++)
        if (format->loads && api_type_is(content_type, format->type))
            return format->name;
    return NULL;
}

static bool is_taken(const api_request *request, const char *name)
{
    for (uint32_t i = 0; i < request->part_count; i++)
        if (strcmp(request->parts[i].name, name) == 0)
            return true;
    return false;
}

static sluice_status add_part(api_request *request, const char *type, const char *name)
{
    char number[16] = "";
    if (request->part_count == OP_UPLOADS_MAX)
        return pf_fail(&request->error, SLUICE_RESOURCE_LIMIT, "a request has at most %u inputs", OP_UPLOADS_MAX);
    if (!*type || strchr(type, '=') || strlen(type) >= API_NAME_BYTES || !st_utf8_is_valid(type, strlen(type)))
        return pf_fail(&request->error, SLUICE_INVALID_NAME, "an input has an invalid type name");
    if (is_taken(request, name)) /* no label begins with such a directory */
        (void)snprintf(number, sizeof number, "%u/", request->part_count + 1);
    api_part *part = &request->parts[request->part_count];
    if (asprintf(&part->word, "%s=%s%s", type, number, name) < 0)
        return pf_fail_memory(&request->error);
    part->name = part->word + strlen(type) + 1;
    request->part_count++;
    return pf_scratch_open(&part->file, &request->error);
}

static sluice_status append_to_part(api_request *request, const void *bytes, size_t length)
{
    return pf_scratch_append(request->parts[request->part_count - 1].file, bytes, length, &request->error);
}

/* ---- multipart/form-data ---- */

/* The last component of a client's path, after the directories named COLUMN=VALUE that make columns of Parquet. */
static const char *label_of(const char *file)
{
    const char *label = file;
    for (const char *at = file, *slash; (slash = strchr(at, '/')); at = slash + 1)
        if (!memchr(at, '=', (size_t)(slash - at)))
            label = slash + 1;
    return *label ? label : "part";
}

static sluice_status begin_part(api_request *request, const char *type, const char *file, const char *content_type)
{
    char name[LABEL_BYTES + 16];
    const char *base = label_of(file), *extension = extension_of(content_type);
    if (strlen(base) > LABEL_BYTES || !st_utf8_is_valid(base, strlen(base)))
        return pf_fail(&request->error, SLUICE_USAGE, "the file name of a part is too long or not UTF-8");
    bool extends = extension && !strchr(base, '.');
    (void)snprintf(name, sizeof name, "%s%s%s", base, extends ? "." : "", extends ? extension : "");
    return add_part(request, type, name);
}

static enum MHD_Result take_part(void *context, enum MHD_ValueKind kind, const char *key, const char *file,
                                 const char *content_type, const char *encoding, const char *bytes, uint64_t offset,
                                 size_t length)
{
    api_request *request = context;
    sluice_status status = SLUICE_OK;
    (void)kind;
    key = key ? key : "";
    file = file ? file : "";
    if (encoding && strcasecmp(encoding, "binary") != 0 && strcasecmp(encoding, "8bit") != 0 &&
        strcasecmp(encoding, "7bit") != 0) {
        status = api_refuse(request, MHD_HTTP_UNSUPPORTED_MEDIA_TYPE, SLUICE_USAGE,
                            "Content-Transfer-Encoding is not supported");
    } else if (offset == 0) {
        /* The library may announce a part without data first, and then again with it. */
        const pf_sha256 names[] = {pf_sha256_of(key, strlen(key)), pf_sha256_of(file, strlen(file))};
        pf_sha256 head = pf_sha256_of(names, sizeof names);
        if (!pf_sha256_equal(&head, &request->part_head) ||
            pf_scratch_bytes(request->parts[request->part_count - 1].file) > 0)
            status = begin_part(request, key, file, content_type);
        request->part_head = head;
    }
    return status == SLUICE_OK && append_to_part(request, bytes, length) == SLUICE_OK ? MHD_YES : MHD_NO;
}

static sluice_status check_multipart(api_request *request, enum MHD_Result result)
{
    if (result == MHD_YES || request->error.code != SLUICE_OK)
        return request->error.code;
    return pf_fail(&request->error, SLUICE_INPUT_SYNTAX, "the multipart body is malformed or truncated");
}

/* ---- the whole ---- */

static sluice_status begin_input(api_request *request, const char *content_type, const char *packing)
{
    const char *extension = extension_of(content_type);
    char name[32];
    if (!request->type) {
        pf_fail(&request->error, SLUICE_USAGE, "the parameter \"type\" is missing");
        pf_hint(&request->error,
                "add ?type=Person, or send multipart/form-data with one part per input, named by type");
        return SLUICE_USAGE;
    }
    if (!extension && content_type && !api_type_is(content_type, API_BYTES) && !op_given(&request->call, "format")) {
        api_refuse(request, MHD_HTTP_UNSUPPORTED_MEDIA_TYPE, SLUICE_USAGE, "Content-Type names no input format");
        pf_hint(&request->error, "send text/csv, " API_JSON_LINES ", application/vnd.apache.arrow.stream or "
                                 "application/vnd.apache.parquet, or add the parameter format");
        return SLUICE_USAGE;
    }
    (void)snprintf(name, sizeof name, "body%s%s%s", extension ? "." : "", extension ? extension : "", packing);
    return add_part(request, request->type, name);
}

sluice_status api_body_begin(api_request *request)
{
    const char *content_type = api_header(request, "Content-Type"), *encoding = api_header(request, "Content-Encoding");
    bool inputs = request->route.body == API_BODY_INPUTS, multipart = api_type_is(content_type, "multipart/form-data");
    const char *packing = api_type_is(encoding, "gzip") ? ".gz" : api_type_is(encoding, "zstd") ? ".zst" : "";
    if (encoding && !api_type_is(encoding, "identity") && (!inputs || multipart || !*packing))
        return api_refuse(request, MHD_HTTP_UNSUPPORTED_MEDIA_TYPE, SLUICE_USAGE,
                          "only a single input may have a Content-Encoding, gzip or zstd");
    if (!multipart)
        return inputs ? begin_input(request, content_type, packing) : SLUICE_OK;
    if (!inputs)
        return api_refuse(request, MHD_HTTP_UNSUPPORTED_MEDIA_TYPE, SLUICE_USAGE, "this route takes no multipart body");
    if (request->type)
        return pf_fail(&request->error, SLUICE_USAGE,
                       "a multipart body takes no \"type\": each part is named by its type");
    request->multipart = mhd.create_post_processor(request->http, MULTIPART_BUFFER, take_part, request);
    return check_multipart(request, request->multipart ? MHD_YES : MHD_NO);
}

static sluice_status spill_content(api_request *request)
{
    PF_TRY(add_part(request, "content", "body"));
    PF_TRY(append_to_part(request, request->text.data, request->text.length));
    pf_buffer_free(&request->text);
    return SLUICE_OK;
}

sluice_status api_body_add(api_request *request, const char *bytes, size_t length)
{
    if (request->multipart)
        return check_multipart(request, mhd.post_process(request->multipart, bytes, length));
    if (request->part_count > 0)
        return append_to_part(request, bytes, length);
    if (request->route.body == API_BODY_REQUEST && request->text.length + length > API_JSON_MAX)
        return pf_fail(&request->error, SLUICE_RESOURCE_LIMIT, "this route takes a body of at most %u bytes",
                       API_JSON_MAX);
    PF_TRY(pf_buffer_append(&request->text, bytes, length, &request->error));
    bool spills = request->route.body == API_BODY_CONTENT && request->text.length > API_INLINE_MAX;
    return spills ? spill_content(request) : SLUICE_OK;
}

static sluice_status end_inputs(api_request *request)
{
    if (request->multipart) {
        enum MHD_Result result = mhd.destroy_post_processor(request->multipart);
        request->multipart = NULL;
        PF_TRY(check_multipart(request, result));
    }
    if (request->part_count == 0)
        return pf_fail(&request->error, SLUICE_USAGE, "the multipart body has no parts");
    for (uint32_t i = 0; i < request->part_count; i++)
        PF_TRY(op_append(op_set(&request->call, "inputs"), request->parts[i].word, &request->error));
    return SLUICE_OK;
}

static sluice_status end_content(api_request *request)
{
    /* JSON cannot carry invalid UTF-8, and the operation reports its line. */
    if (request->part_count == 0 && !st_utf8_is_valid(request->text.data, request->text.length))
        PF_TRY(spill_content(request));
    op_set_text(&request->call, "file", "body");
    if (request->part_count == 0)
        op_set_content(&request->call, (const char *)request->text.data, request->text.length);
    return SLUICE_OK;
}

/* Decided by the text, since curl labels any body as a form. */
static sluice_status end_request(api_request *request)
{
    size_t length = request->text.length;
    const char *problem = NULL;
    uint64_t line = 0;
    if (length == 0)
        return SLUICE_OK;
    PF_TRY(pf_buffer_append(&request->text, "", 1, &request->error));
    const char *text = (const char *)request->text.data;
    bool object = text[strspn(text, " \t\r\n")] == '{';
    if (!object && op_field_index(request->call.op, "query") >= 0 && !op_given(&request->call, "query")) {
        op_set_text(&request->call, "query", text);
        bool valid = strlen(text) == length && st_utf8_is_valid(text, length);
        return valid ? SLUICE_OK : pf_fail(&request->error, SLUICE_USAGE, "the query is not UTF-8 text");
    }
    if (!object)
        return pf_fail(&request->error, SLUICE_USAGE, "the body must be a JSON object");
    sluice_status status = st_tree_parse(text, length, NODES_MAX, &request->tree, &problem, &line, &request->error);
    if (status == SLUICE_INPUT_SYNTAX)
        return pf_fail(&request->error, status, "the body is not JSON: line %llu: %s", (unsigned long long)line,
                       problem);
    PF_TRY(status);
    return request->route.role == HOST_OPERATOR ? SLUICE_OK : api_read_fields(request, st_tree_root(request->tree));
}

sluice_status api_body_end(api_request *request)
{
    if (request->route.body == API_BODY_INPUTS)
        return end_inputs(request);
    return request->route.body == API_BODY_CONTENT ? end_content(request) : end_request(request);
}

void api_body_free(api_request *request)
{
    if (request->multipart)
        (void)mhd.destroy_post_processor(request->multipart);
    for (uint32_t i = 0; i < request->part_count; i++) {
        pf_scratch_close(request->parts[i].file);
        free(request->parts[i].word);
    }
    st_tree_free(request->tree);
    pf_buffer_free(&request->text);
}
