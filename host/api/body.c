/*
 * The body of a request. Inputs and large content go to one temporary file without a name; the job gets its descriptor.
 * An input's name is never opened. It labels the input in errors and plans, and gives its format and inferred type.
 */
#include "host/api/api.h"
#include "ops/cypher/statement.h"
#include "ops/table.h"
#include "store/format/utf8.h"
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#define BLOCK_BYTES ((size_t)256 << 10) /* large, aligned writes into allocated space take a third of the time */
#define AHEAD_BYTES (UINT64_C(4) << 20)
#define NODES_MAX   60000u /* fewer than the supervisor takes */
#define LABEL_BYTES 1024u

static const char *extension_of(const char *content_type)
{
    for (const api_format *format = api_formats; format->name; format++)
        if (format->loads && api_type_is(content_type, format->type))
            return format->name;
    return NULL;
}

/* The charset of a text input is the request's encoding, unless the parameter "encoding" gives one. */
static sluice_status take_charset(api_request *request, const char *content_type, const char *name)
{
    const char *at = content_type ? strchr(content_type, ';') : NULL, *dot = strrchr(name, '.');
    char charset[sizeof request->charset] = "utf-8";

    if (op_field_index(request->call.op, "encoding") < 0 ||
        (op_given(&request->call, "encoding") && !request->charset[0]) ||
        (dot && (strcasestr(dot, ".arrow") || strcasestr(dot, ".parquet") || strcasestr(dot, ".feather"))))
        return SLUICE_OK;
    for (; at; at = strchr(at, ';')) {
        at += strspn(at, "; \t");
        if (strncasecmp(at, "charset=", 8) != 0)
            continue;
        at += 8 + (at[8] == '"');
        size_t length = strcspn(at, "\"; \t");
        if (length == 0 || length >= sizeof charset || !st_utf8_is_valid(at, length))
            return api_refuse(request, MHD_HTTP_UNSUPPORTED_MEDIA_TYPE, SLUICE_USAGE, "the charset is invalid");
        if (!st_ascii_is(at, length, "us-ascii") && !st_ascii_is(at, length, "utf8"))
            *(char *)mempcpy(charset, at, length) = '\0';
    }
    if (request->charset[0] && strcasecmp(request->charset, charset) != 0)
        return api_refuse(request, MHD_HTTP_UNSUPPORTED_MEDIA_TYPE, SLUICE_USAGE,
                          "all text parts must have the same charset; one without a charset is UTF-8");
    memcpy(request->charset, charset, sizeof charset);
    if (strcasecmp(charset, "utf-8") == 0 || op_given(&request->call, "encoding"))
        return SLUICE_OK;
    return op_append(op_set(&request->call, "encoding"), request->charset, &request->error);
}

static bool is_taken(const api_request *request, const char *name)
{
    for (uint32_t i = 0; i < request->part_count; i++)
        if (strcmp(request->parts[i].name, name) == 0)
            return true;
    return false;
}

static sluice_status grow_parts(api_request *request)
{
    size_t count = request->part_count;
    if (count & (count - 1)) /* the arrays double at powers of two */
        return SLUICE_OK;
    pf_input_part *parts = realloc(request->parts, (2 * count + 1) * sizeof *parts);
    if (!parts)
        return pf_fail_memory(&request->error);
    request->parts = parts;
    char **words = realloc(request->words, (2 * count + 1) * sizeof *words);
    if (!words)
        return pf_fail_memory(&request->error);
    request->words = words;
    return request->bundle ? SLUICE_OK : pf_scratch_open(&request->bundle, &request->error);
}

static sluice_status add_part(api_request *request, const char *type, const char *name)
{
    bool plans = strcmp(type, OP_PART_PLAN) == 0, typed = !plans && strcmp(type, OP_PART_UNTYPED) != 0;
    char prefix[16] = "";
    if (request->part_count - request->has_plan == OP_UPLOADS_MAX && !plans)
        return pf_fail(&request->error, SLUICE_RESOURCE_LIMIT, "a request has at most %u inputs", OP_UPLOADS_MAX);
    if (!*type || strpbrk(type, "=/") || strlen(type) >= API_NAME_BYTES || !st_utf8_is_valid(type, strlen(type)))
        return pf_fail(&request->error, SLUICE_INVALID_NAME, "an input has an invalid type name");
    if (plans && (request->has_plan || op_field_index(request->call.op, "plan") < 0))
        return pf_fail(&request->error, SLUICE_USAGE,
                       "only load and import take a part " OP_PART_PLAN ", and only one");
    PF_TRY(grow_parts(request));
    char **word = &request->words[request->part_count];
    if (!typed && !op_is_untyped(name))
        (void)snprintf(prefix, sizeof prefix, "./");
    for (uint32_t number = request->part_count + 1;; number += OP_UPLOADS_MAX) {
        if (asprintf(word, "%s%s%s%s", typed ? type : "", typed ? "=" : "", prefix, name) < 0)
            return pf_fail_memory(&request->error);
        if (!is_taken(request, *word + (typed ? strlen(type) + 1 : 0)))
            break;
        free(*word);
        (void)snprintf(prefix, sizeof prefix, "%u/", number);
    }
    request->parts[request->part_count++] = (pf_input_part){.name = *word + (typed ? strlen(type) + 1 : 0)};
    request->has_plan |= plans;
    if (plans)
        op_set_text(&request->call, "plan", *word);
    else if (request->route.body == API_BODY_INPUTS)
        return op_append(op_set(&request->call, "inputs"), *word, &request->error);
    return SLUICE_OK;
}

static sluice_status write_block(api_request *request)
{
    uint64_t written = pf_scratch_bytes(request->bundle);
    size_t length = request->block.length;
    if (written > 0 && written % AHEAD_BYTES == 0)
        pf_scratch_expect(request->bundle, AHEAD_BYTES);
    request->block.length = 0;
    return pf_scratch_append(request->bundle, request->block.data, length, &request->error);
}

static sluice_status convert_tail(api_request *request, const pf_buffer *buffer, size_t length)
{
    return api_array_convert(&request->array, (char *)buffer->data, buffer->length - length, buffer->length,
                             &request->error);
}

static sluice_status append_to_part(api_request *request, const void *bytes, size_t length)
{
    request->parts[request->part_count - 1].size += length;
    for (size_t at = 0, piece; at < length; at += piece) {
        piece = BLOCK_BYTES - request->block.length < length - at ? BLOCK_BYTES - request->block.length : length - at;
        PF_TRY(pf_buffer_append(&request->block, (const char *)bytes + at, piece, &request->error));
        PF_TRY(convert_tail(request, &request->block, piece));
        if (request->block.length == BLOCK_BYTES)
            PF_TRY(write_block(request));
    }
    return SLUICE_OK;
}

static sluice_status spill_content(api_request *request)
{
    const api_array array = request->array;
    request->array.state = API_ARRAY_NONE; /* the text is converted already */
    PF_TRY(add_part(request, "content", "body"));
    PF_TRY(append_to_part(request, request->text.data, request->text.length));
    request->array = array;
    pf_buffer_free(&request->text);
    return SLUICE_OK;
}

static sluice_status refuse_fields(api_request *request)
{
    pf_fail(&request->error, SLUICE_RESOURCE_LIMIT, "the parameters of this route have at most %u bytes", API_JSON_MAX);
    pf_hint(&request->error,
            "split the request; only the text of a query, and the \"params\" of a statement, may be larger");
    return SLUICE_RESOURCE_LIMIT;
}

static sluice_status store_content(void *context, const void *bytes, size_t length, sluice_error *err)
{
    api_request *request = context;
    if (request->part_count > 0)
        return append_to_part(request, bytes, length);
    if (request->route.body == API_BODY_REQUEST && request->text.length + length > API_JSON_MAX)
        return refuse_fields(request);
    PF_TRY(pf_buffer_append(&request->text, bytes, length, err));
    PF_TRY(convert_tail(request, &request->text, length));
    bool spills = host_has_query(request->route.op)
                      ? request->text.length > HOST_FIELD_MAX
                      : request->route.body == API_BODY_CONTENT && request->text.length > API_INLINE_MAX;
    return spills ? spill_content(request) : SLUICE_OK;
}

/* A text that is parsed here is decoded here. The operation decodes any other input. */
static void begin_decoding(api_request *request)
{
    request->decoder = (pf_decoder){.path = "body", .context = request, .give = store_content};
}

/* Takes the next bytes of the body, or of its current part. `err` is the request's. */
static sluice_status take_content(void *context, const void *bytes, size_t length, sluice_error *err)
{
    api_request *request = context;
    if (request->decoder.give && length > 0)
        return pf_decode(&request->decoder, bytes, length, err);
    return store_content(request, bytes, length, err);
}

/* Ends the body, or its current part. */
static sluice_status end_text(api_request *request)
{
    if (request->decoder.give)
        PF_TRY(pf_decode(&request->decoder, NULL, 0, &request->error));
    pf_decoder_close(&request->decoder);
    request->decoder = (pf_decoder){0};
    return api_array_end(&request->array, &request->error);
}

/* Ends the previous input. Only a load needs lines: `import` and `infer` read JSON documents themselves. */
static sluice_status expect_array(api_request *request, const char *type, const char *content_type)
{
    const bool is_json = api_takes_rows(request->call.op) && api_type_is(content_type, API_JSON) &&
                         strcmp(type, OP_PART_PLAN) != 0 && strcmp(type, OP_PART_UNTYPED) != 0;
    PF_TRY(end_text(request));
    request->array = (api_array){.state = is_json ? API_ARRAY_POSSIBLE : API_ARRAY_NONE};
    if (is_json && !op_given(&request->call, "encoding")) /* the load would apply that to the decoded text */
        begin_decoding(request);
    return SLUICE_OK;
}

/* ---- multipart/form-data ---- */

/* Browsers, curl and our clients send a quote in a name as %22. They leave other percent signs as they are. */
static const char *restore_quotes(char *name)
{
    for (char *at = name; (at = strstr(at, "%22"));) {
        *at++ = '"';
        memmove(at, at + 2, strlen(at + 2) + 1);
    }
    return name;
}

static sluice_status begin_part(void *context, const api_part *part, sluice_error *err)
{
    api_request *request = context;
    const char *type = part->name, *file = part->file, *content_type = part->content_type;
    const char *encoding = part->transfer_encoding;
    char name[LABEL_BYTES + 16], type_name[3 * API_NAME_BYTES + 1]; /* if truncated, still too long */
    const char *base = *file ? file : "part", *extension = extension_of(content_type);
    if (*encoding && !api_type_is(encoding, "binary") && !api_type_is(encoding, "8bit") &&
        !api_type_is(encoding, "7bit"))
        return api_refuse(request, MHD_HTTP_UNSUPPORTED_MEDIA_TYPE, SLUICE_USAGE,
                          "Content-Transfer-Encoding is not supported");
    if (strlen(base) > LABEL_BYTES || !st_utf8_is_valid(base, strlen(base)))
        return pf_fail(err, SLUICE_USAGE, "the file name of a part is too long or not UTF-8");
    bool extends = extension && !strchr(strrchr(base, '/') ? strrchr(base, '/') : base, '.');
    (void)snprintf(name, sizeof name, "%s%s%s", base, extends ? "." : "", extends ? extension : "");
    (void)snprintf(type_name, sizeof type_name, "%s", type);
    if (strcmp(type, OP_PART_PLAN) != 0)
        PF_TRY(take_charset(request, content_type, name));
    PF_TRY(expect_array(request, type, content_type));
    return add_part(request, restore_quotes(type_name), restore_quotes(name));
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
    const bool needs_format = op_field_index(request->call.op, "format") >= 0 && !op_given(&request->call, "format");
    if (!extension && content_type && !api_type_is(content_type, API_BYTES) && needs_format) {
        api_refuse(request, MHD_HTTP_UNSUPPORTED_MEDIA_TYPE, SLUICE_USAGE, "Content-Type names no input format");
        pf_hint(&request->error, "send text/csv, " API_JSON_LINES ", application/vnd.apache.arrow.stream or "
                                 "application/vnd.apache.parquet, or add the parameter format");
        return SLUICE_USAGE;
    }
    (void)snprintf(name, sizeof name, "body%s%s%s", extension ? "." : "", extension ? extension : "", packing);
    PF_TRY(take_charset(request, content_type, name));
    PF_TRY(expect_array(request, request->type, content_type));
    return add_part(request, request->type, name);
}

sluice_status api_body_begin(api_request *request)
{
    const char *content_type = api_header(request, "Content-Type"), *encoding = api_header(request, "Content-Encoding");
    bool inputs = request->route.body == API_BODY_INPUTS, multipart = api_type_is(content_type, "multipart/form-data");
    bool gzip = api_type_is(encoding, "gzip") || api_type_is(encoding, "x-gzip");
    const char *packing = gzip ? ".gz" : api_type_is(encoding, "zstd") ? ".zst" : "";
    if (encoding && !api_type_is(encoding, "identity") && (!inputs || multipart || !*packing))
        return api_refuse(request, MHD_HTTP_UNSUPPORTED_MEDIA_TYPE, SLUICE_USAGE,
                          "only a single input may have a Content-Encoding, gzip or zstd");
    if (request->call.op == &op_mutate_def)
        request->array.state = API_ARRAY_POSSIBLE;
    if (!inputs)
        begin_decoding(request);
    if (!multipart)
        return inputs ? begin_input(request, content_type, packing) : SLUICE_OK;
    if (!inputs)
        return api_refuse(request, MHD_HTTP_UNSUPPORTED_MEDIA_TYPE, SLUICE_USAGE, "this route takes no multipart body");
    if (request->type)
        return pf_fail(&request->error, SLUICE_USAGE,
                       "a multipart body takes no \"type\": each part is named by its type");
    return api_multipart_open(content_type, (api_part_sink){request, begin_part, take_content}, &request->multipart,
                              &request->error);
}

sluice_status api_body_add(api_request *request, const char *bytes, size_t length)
{
    if (request->multipart)
        return api_multipart_add(request->multipart, bytes, length, &request->error);
    return take_content(request, bytes, length, &request->error);
}

static sluice_status end_inputs(api_request *request)
{
    if (request->multipart)
        PF_TRY(api_multipart_end(request->multipart, &request->error));
    if (!op_given(&request->call, "inputs"))
        return pf_fail(&request->error, SLUICE_USAGE, "the multipart body has no inputs");
    return SLUICE_OK;
}

static sluice_status end_content(api_request *request)
{
    /* JSON cannot carry invalid UTF-8, and the operation reports its line. */
    if (request->part_count == 0 && request->text.length > 0 &&
        (memchr(request->text.data, 0, request->text.length) ||
         !st_utf8_is_valid(request->text.data, request->text.length)))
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
    const char *start = text + pf_utf8_mark_length(text, length);
    bool object = start[strspn(start, " \t\r\n")] == '{';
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
    if (request->route.management && request->route.management->settings)
        return SLUICE_OK;
    return api_read_fields(request, st_tree_root(request->tree));
}

/* Its parameters bypass the tree, which takes a hundred bytes for each value. */
static sluice_status read_statement(api_request *request)
{
    pf_buffer *text = &request->text;
    PF_TRY(write_block(request));
    const size_t size = pf_scratch_bytes(request->bundle);
    PF_TRY(pf_buffer_reserve(text, size + 1, &request->error));
    PF_TRY(pf_scratch_read_at(request->bundle, 0, text->data, size, &text->length, &request->error));
    if (text->length < size)
        return pf_fail(&request->error, SLUICE_IO, "a temporary file is truncated");
    pf_scratch_close(request->bundle);
    request->bundle = NULL;
    if (!host_is_statement(request->route.op))
        return SLUICE_OK;
    return host_statement_move_member(&request->statement, OP_PARAMETERS_INPUT, text, "params", &request->error);
}

static sluice_status encode_small_fields(api_request *request, pf_buffer *fields)
{
    st_json json;
    PF_TRY(host_statement_move_fields(&request->statement, &request->call, &request->error));
    st_json_begin(&json, fields);
    op_request_encode(&request->call, &json);
    PF_TRY(st_json_end(&json, false, &request->error));
    return fields->length > API_JSON_MAX ? refuse_fields(request) : SLUICE_OK;
}

/* The fields borrow from the body, so they are read again from a copy. */
void api_body_shrink(api_request *request)
{
    pf_buffer fields = {0};
    const bool good = request->error.code == SLUICE_OK && encode_small_fields(request, &fields) == SLUICE_OK;
    op_request_free(&request->call);
    memset(request->call.values, 0, sizeof request->call.values);
    pf_buffer_free(&request->statement.record);
    pf_buffer_free(&request->text);
    st_tree_free(request->tree);
    request->tree = NULL;
    request->text = fields;
    if (good)
        (void)end_request(request);
    pf_buffer_free(&request->text);
}

sluice_status api_body_end(api_request *request)
{
    PF_TRY(end_text(request));
    if (request->route.body == API_BODY_REQUEST && request->bundle)
        PF_TRY(read_statement(request));
    if (request->route.body == API_BODY_REQUEST)
        return end_request(request);
    PF_TRY(request->route.body == API_BODY_INPUTS ? end_inputs(request) : end_content(request));
    return request->bundle ? write_block(request) : SLUICE_OK;
}

void api_body_free(api_request *request)
{
    host_statement_inputs_free(&request->statement);
    api_multipart_free(request->multipart);
    pf_decoder_close(&request->decoder);
    for (uint32_t i = 0; i < request->part_count; i++)
        free(request->words[i]);
    pf_buffer_free(&request->block);
    free(request->words);
    free(request->parts);
    pf_scratch_close(request->bundle);
    st_tree_free(request->tree);
    pf_buffer_free(&request->text);
}
