/*
 * Reading control documents. cJSON builds the tree. It is lenient (raw control characters, "01", a byte order mark,
 * duplicate names), so the tokenizer validates the text first and names are checked afterwards.
 *
 * cJSON is thread-safe as long as cJSON_GetErrorPtr is not used, and it never is here.
 */
#include "platform/check.h"
#include "store/format/json.h"
#include "store/format/tokens.h"
#include <math.h>
#include <stdlib.h>
#include <string.h>

#define EXACT_INTEGER 9007199254740992.0 /* 2^53: up to here a double holds every integer */
#define FEW_NAMES     32                 /* compared pairwise; more are sorted */

static_assert(ST_JSON_DEPTH == ST_TOKENS_DEPTH, "the tokenizer bounds the depth");

static int compare_names(const void *a, const void *b)
{
    return strcmp(*(const char *const *)a, *(const char *const *)b);
}

static sluice_status check_names(const cJSON *node, sluice_error *err)
{
    size_t count = 0;
    bool distinct = true, object = cJSON_IsObject(node);

    for (const cJSON *child = node->child; child; child = child->next) {
        if (object && ++count <= FEW_NAMES)
            distinct &= st_json_field(node, child->string) == child;
        if (child->child)
            PF_TRY(check_names(child, err));
    }
    if (count > FEW_NAMES) {
        const char **names = calloc(count, sizeof *names), **next = names;
        if (!names)
            return pf_fail_memory(err);
        for (const cJSON *child = node->child; child; child = child->next)
            *next++ = child->string;
        qsort(names, count, sizeof *names, compare_names);
        for (size_t i = 1; i < count; i++)
            distinct &= compare_names(&names[i - 1], &names[i]) != 0;
        free(names);
    }
    return distinct ? SLUICE_OK : pf_fail(err, SLUICE_CORRUPT, "a JSON object has a duplicate member");
}

sluice_status st_json_parse(const void *bytes, size_t length, cJSON **ret_document, sluice_error *err)
{
    const char *text = length ? bytes : "";
    st_tokens tokens;
    st_token token;

    *ret_document = NULL;
    st_tokens_begin(&tokens, text, length);
    if (tokens.at != text || !st_tokens_next(&tokens, &token) || !st_tokens_skip(&tokens, &token) ||
        !st_tokens_next(&tokens, &token))
        return pf_fail(err, SLUICE_CORRUPT, "a JSON document is malformed at byte %zu", (size_t)(tokens.at - text));
    cJSON *document = cJSON_ParseWithLength(text, length);
    if (!document)
        return pf_fail(err, SLUICE_RESOURCE_LIMIT, "a JSON document could not be held in memory");
    sluice_status status = check_names(document, err);
    if (status == SLUICE_OK)
        *ret_document = document;
    else
        cJSON_Delete(document);
    return status;
}

void st_json_free(cJSON *document)
{
    cJSON_Delete(document);
}

/* ---- fields ---- */

static sluice_status wrong_field(const char *name, const char *what, sluice_error *err)
{
    return pf_fail(err, SLUICE_CORRUPT, "a control document: \"%s\" is not %s", name, what);
}

const cJSON *st_json_field(const cJSON *object, const char *name)
{
    const cJSON *child = object && (object->type & 0xFF) == cJSON_Object ? object->child : NULL;
    while (child && (child->string[0] != name[0] || strcmp(child->string, name) != 0))
        child = child->next;
    return child;
}

bool st_json_text_is_u64(const char *text, uint64_t *ret_value)
{
    uint64_t value = 0;
    if (!*text || (text[0] == '0' && text[1]))
        return false;
    for (; *text; text++) {
        if (*text < '0' || *text > '9')
            return false;
        if (!pf_mul_u64(value, 10, &value) || !pf_add_u64(value, (uint64_t)(*text - '0'), &value))
            return false;
    }
    *ret_value = value;
    return true;
}

sluice_status st_json_get_text(const cJSON *object, const char *name, const char **ret_text, sluice_error *err)
{
    const cJSON *item = st_json_field(object, name);
    if (!cJSON_IsString(item))
        return wrong_field(name, "a string", err);
    *ret_text = item->valuestring;
    return SLUICE_OK;
}

sluice_status st_json_get_u64(const cJSON *object, const char *name, uint64_t *ret_value, sluice_error *err)
{
    const cJSON *item = st_json_field(object, name);
    if (!cJSON_IsString(item) || !st_json_text_is_u64(item->valuestring, ret_value))
        return wrong_field(name, "a 64-bit number in quotes", err);
    return SLUICE_OK;
}

sluice_status st_json_get_number(const cJSON *object, const char *name, int64_t *ret_value, sluice_error *err)
{
    const cJSON *item = st_json_field(object, name);
    if (!cJSON_IsNumber(item) || !(fabs(item->valuedouble) < EXACT_INTEGER) ||
        item->valuedouble != trunc(item->valuedouble))
        return wrong_field(name, "an exact integer", err);
    *ret_value = (int64_t)item->valuedouble;
    return SLUICE_OK;
}

sluice_status st_json_get_id(const cJSON *object, const char *name, pf_id *ret_id, sluice_error *err)
{
    char canonical[PF_ID_TEXT];
    const cJSON *item = st_json_field(object, name);
    if (!cJSON_IsString(item) || !pf_id_parse(item->valuestring, ret_id))
        return wrong_field(name, "an id", err);
    pf_id_text(ret_id, canonical);
    return strcmp(canonical, item->valuestring) == 0 ? SLUICE_OK : wrong_field(name, "an id in canonical form", err);
}

sluice_status st_json_get_sha256(const cJSON *object, const char *name, pf_sha256 *ret_digest, sluice_error *err)
{
    const cJSON *item = st_json_field(object, name);
    if (!cJSON_IsString(item) || !pf_sha256_parse(item->valuestring, ret_digest))
        return wrong_field(name, "a SHA-256", err);
    return SLUICE_OK;
}

sluice_status st_json_get_array(const cJSON *object, const char *name, const cJSON **ret_array, sluice_error *err)
{
    *ret_array = st_json_field(object, name);
    return cJSON_IsArray(*ret_array) ? SLUICE_OK : wrong_field(name, "a list", err);
}

sluice_status st_json_get_object(const cJSON *object, const char *name, const cJSON **ret_object, sluice_error *err)
{
    *ret_object = st_json_field(object, name);
    return cJSON_IsObject(*ret_object) ? SLUICE_OK : wrong_field(name, "an object", err);
}

sluice_status st_json_get_bool(const cJSON *object, const char *name, bool *ret_value, sluice_error *err)
{
    const cJSON *item = st_json_field(object, name);
    if (!cJSON_IsBool(item))
        return wrong_field(name, "true or false", err);
    *ret_value = cJSON_IsTrue(item);
    return SLUICE_OK;
}

/* "sluice-edit/1" and "sluice-edit/2" differ in version only: the part up to the slash is the same. */
static bool same_kind(const char *a, const char *b)
{
    const char *slash = strchr(b, '/');
    return slash && strncmp(a, b, (size_t)(slash - b) + 1) == 0;
}

sluice_status st_json_check_format(const cJSON *object, const char *expected, sluice_error *err)
{
    const cJSON *item = st_json_field(object, "format");
    if (!cJSON_IsString(item))
        return wrong_field("format", "a string", err);
    if (strcmp(item->valuestring, expected) == 0)
        return SLUICE_OK;
    if (same_kind(item->valuestring, expected))
        return pf_fail(err, SLUICE_UNSUPPORTED_FORMAT, "a control document has a format other than %s", expected);
    return pf_fail(err, SLUICE_CORRUPT, "a control document is not of the format %s", expected);
}

sluice_status st_json_check_canonical(const void *read, size_t read_length, const pf_buffer *encoded, sluice_error *err)
{
    if (read_length == encoded->length && (read_length == 0 || memcmp(read, encoded->data, read_length) == 0))
        return SLUICE_OK;
    return pf_fail(err, SLUICE_CORRUPT, "a control document is not in canonical form");
}
