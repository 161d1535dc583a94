/*
 * The hashes of apoc.util and apoc.hashing. Programs store them, so they must equal APOC's bit for bit.
 *
 * A fingerprint is the MD5 of a text, which for each kind of value is the concatenation of:
 *
 *   list          the texts of its items
 *   map           each key, in sorted order, and the fingerprint of its value
 *   node          its sorted labels, and the text of its properties
 *   relationship  its type, the fingerprints of its endpoints, and the text of its properties
 *   path          the texts of its nodes, and then those of its relationships
 */
#include "platform/message_digest.h"
#include "query/apoc/apoc.h"

/* The function's variant is the algorithm. */
static sluice_status hash_parts(const qy_call *call, const qy_values *parts, const char *hex_digits, qy_value *ret)
{
    qy_context *cx = call->cx;
    uint8_t bytes[PF_DIGEST_MAX];
    qy_value text;
    char *hex;
    PF_TRY(qy_apoc_join(cx, parts, &text));
    const size_t length = pf_message_digest(call->function->variant, text.text, text.length, bytes);
    if (length == 0)
        return qy_fail(cx->err, QY_UNSUPPORTED, "NotImplemented", "this system has no algorithm for %s()",
                       call->function->name);
    PF_TRY(qy_string_new(cx, 2 * length, &hex, ret));
    for (size_t i = 0; i < 2 * length; i++)
        hex[i] = hex_digits[i % 2 ? bytes[i / 2] & 15 : bytes[i / 2] >> 4];
    return SLUICE_OK;
}

static sluice_status add_java_text(qy_context *cx, qy_value value, qy_values *parts)
{
    PF_TRY(qy_apoc_java_text(cx, value, qy_cstring(""), &value));
    return QY_PUSH(cx, parts, value);
}

static sluice_status digest(const qy_call *call, qy_value *ret)
{
    qy_values parts = {0};
    for (size_t i = 0; i < call->arguments[0].length; i++)
        PF_TRY(add_java_text(call->cx, call->arguments[0].items[i], &parts));
    return hash_parts(call, &parts, "0123456789abcdef", ret);
}

static sluice_status add_text(const qy_call *call, qy_value value, qy_values *parts);

static sluice_status hash_value(const qy_call *call, qy_value value, qy_value *ret)
{
    qy_values parts = {0};
    PF_TRY(add_text(call, value, &parts));
    return hash_parts(call, &parts, "0123456789ABCDEF", ret);
}

static sluice_status add_fingerprint(const qy_call *call, qy_value value, qy_values *parts)
{
    PF_TRY(hash_value(call, value, &value));
    return QY_PUSH(call->cx, parts, value);
}

static sluice_status add_entry(const qy_call *call, qy_entry entry, qy_values *parts)
{
    const qy_value excluded = call->count > 1 ? call->arguments[1] : qy_null();
    qy_value is_excluded;
    PF_TRY(qy_visit(call->cx->graph, excluded, call->cx->err));
    PF_TRY(qy_apply(call->cx, QY_IN, entry.key, excluded, &is_excluded));
    if (qy_is_true(is_excluded))
        return SLUICE_OK;
    PF_TRY(QY_PUSH(call->cx, parts, entry.key));
    return add_fingerprint(call, entry.value, parts);
}

static sluice_status add_text(const qy_call *call, qy_value value, qy_values *parts)
{
    static const char *const as_list[QY_KINDS] = {[QY_NODE] = "RETURN [apoc.coll.sort(labels($x)), properties($x)]",
                                                  [QY_RELATIONSHIP] =
                                                      "RETURN [type($x), startNode($x), endNode($x), properties($x)]",
                                                  [QY_PATH] = "RETURN nodes($x) + relationships($x)"};
    const qy_kind kind = value.kind;
    if (as_list[kind])
        PF_TRY(qy_apoc_evaluate(call->cx, as_list[kind], value, &value));
    if (!qy_has_kind(value, QY_CONTAINERS))
        return add_java_text(call->cx, value, parts);
    PF_TRY(qy_visit(call->cx->graph, value, call->cx->err));
    for (size_t i = 0; i < value.length; i++) {
        if (kind == QY_MAP)
            PF_TRY(add_entry(call, value.entries[i], parts));
        else if (kind == QY_RELATIONSHIP && value.items[i].kind == QY_NODE)
            PF_TRY(add_fingerprint(call, value.items[i], parts));
        else
            PF_TRY(add_text(call, value.items[i], parts));
    }
    return SLUICE_OK;
}

static sluice_status fingerprint(const qy_call *call, qy_value *ret)
{
    return hash_value(call, call->arguments[0], ret);
}

/* clang-format off */
#define DIGEST(name, kind) \
    {{"apoc.util." name, 1, 1, {T(LIST)}, T(STRING), digest, 0, PF_DIGEST_##kind, {"values"}, \
      "Hashes the concatenated values.", "left(apoc.util." name "(['a', 1]), 8)"}, NULL}

const qy_apoc_function qy_apoc_hashes[] = {
    DIGEST("md5", MD5),
    DIGEST("sha1", SHA1),
    DIGEST("sha256", SHA256),
    DIGEST("sha384", SHA384),
    DIGEST("sha512", SHA512),
    {{"apoc.hashing.fingerprint", 1, 2, {QY_ANY, T(LIST)}, T(STRING), fingerprint, QY_TAKES_NULL, PF_DIGEST_MD5,
      {"value", "excludedKeys"}, "Hashes the contents of an element or another value.",
      "left(apoc.hashing.fingerprint(ann, ['born']), 8)"}, NULL},
    {{"apoc.hashing.fingerprintGraph", 0, 1, {T(LIST)}, T(STRING), qy_body, QY_READS_GRAPH, 0, {"excludedKeys"},
      "Hashes the contents of the graph.", "size(apoc.hashing.fingerprintGraph())"},
      "MATCH (n) WITH [apoc.hashing.fingerprint(n, $excludedKeys)] + apoc.coll.sort([(n)-[r]->(m) | "
      "apoc.hashing.fingerprint(m, $excludedKeys) + apoc.hashing.fingerprint(r, $excludedKeys)]) AS hashes "
      "ORDER BY hashes RETURN apoc.hashing.fingerprint(collect(hashes))"},
    {.body = NULL},
};
/* clang-format on */
