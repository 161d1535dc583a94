/* See host/request/frame.h. */
#include "host/request/frame.h"
#include "host/base/host.h"
#include "host/request/files.h"
#include "ops/cypher/statement.h"
#include "platform/check.h"
#include "store/format/utf8.h"
#include <inttypes.h>
#include <stdio.h>
#include <string.h>

static const host_frame_prefix empty_prefix = {.magic = {0xF5, 'S', 'L', 'F'}};

static const char *const input_names[HOST_FRAME_INPUTS] = {OP_TEXT_INPUT, OP_PARAMETERS_INPUT, OP_STATEMENTS_INPUT};

static const char *const text_names[HOST_FRAME_TEXTS] = {
    [HOST_FRAME_GRAPH] = "graph",           [HOST_FRAME_TOKEN] = "token",
    [HOST_FRAME_EFFECT] = "effect",         [HOST_FRAME_BOOKMARKS] = "bookmarks",
    [HOST_FRAME_QUERY] = "query",           [HOST_FRAME_PARAMS] = "params",
    [HOST_FRAME_BRANCH] = "branch",         [HOST_FRAME_MESSAGE] = "message",
    [HOST_FRAME_OP_ID] = "op_id",           [HOST_FRAME_AT] = "at",
    [HOST_FRAME_OPERATION] = "operation",   [HOST_FRAME_RESUME] = "resume",
    [HOST_FRAME_STATEMENTS] = "statements",
};

bool host_is_frame(const void *bytes, size_t length)
{
    if (length > sizeof empty_prefix.magic)
        length = sizeof empty_prefix.magic;
    return length > 0 && memcmp(bytes, empty_prefix.magic, length) == 0;
}

const uint8_t *host_find_message_end(const uint8_t *bytes, size_t length)
{
    host_frame_prefix prefix;
    if (length == 0)
        return NULL;
    if (!host_is_frame(bytes, length))
        return memchr(bytes, '\n', length);
    if (length <= sizeof prefix)
        return NULL;
    memcpy(&prefix, bytes, sizeof prefix);
    if (prefix.length < sizeof prefix) /* its reader must still see that it is a frame, and refuse it */
        return bytes + sizeof prefix;
    if (prefix.length >= length)
        return NULL;
    return bytes + prefix.length;
}

static host_frame_prefix make_prefix(size_t length)
{
    host_frame_prefix prefix = empty_prefix;
    PF_ALWAYS(length < HOST_LINE_MAX);
    prefix.length = (uint32_t)length;
    return prefix;
}

/* Copies the header. False unless the bytes are one frame that is large enough to have it. */
static bool read_header(const void *bytes, size_t length, void *ret_header, size_t size)
{
    host_frame_prefix prefix;
    if (length < size || !host_is_frame(bytes, length))
        return false;
    memcpy(&prefix, bytes, sizeof prefix);
    memcpy(ret_header, bytes, size);
    return prefix.length == length;
}

/* ---- writing a statement ---- */

static void set_input_bytes(host_statement_header *header, const host_statement_inputs *inputs)
{
    uint32_t part = 0;
    for (uint32_t i = 0; i < HOST_FRAME_INPUTS && part < inputs->count; i++)
        if (strcmp(inputs->parts[part].name, input_names[i]) == 0)
            header->input_bytes[i] = inputs->parts[part++].size;
    PF_ALWAYS(part == inputs->count); /* the reader computes their offsets from this order */
}

sluice_status host_frame_put_statement(const host_framed_statement *statement, pf_buffer *out, sluice_error *err)
{
    host_statement_header header = {.flags = statement->flags, .timeout_seconds = statement->timeout_seconds};
    size_t length = sizeof header;
    for (unsigned i = 0; i < HOST_FRAME_TEXTS; i++) {
        if (statement->texts[i])
            header.lengths[i] = (uint32_t)strnlen(statement->texts[i], HOST_LINE_MAX) + 1;
        length += header.lengths[i];
    }
    if (length + 1 >= HOST_LINE_MAX)
        return pf_fail(err, SLUICE_RESOURCE_LIMIT, "a request has at most %u bytes", HOST_LINE_MAX);
    header.prefix = make_prefix(length);
    set_input_bytes(&header, statement->inputs);

    PF_TRY(pf_buffer_reserve(out, length + 1, err));
    PF_TRY(pf_buffer_append(out, &header, sizeof header, err));
    for (unsigned i = 0; i < HOST_FRAME_TEXTS; i++)
        if (statement->texts[i])
            PF_TRY(pf_buffer_append(out, statement->texts[i], header.lengths[i], err));
    return pf_buffer_append(out, "\n", 1, err);
}

/* ---- reading a statement ---- */

/* Points at each text that the frame has. Returns what is wrong with them, or NULL. */
static const char *find_texts(const host_statement_header *header, const char *bytes,
                              const char *ret_texts[HOST_FRAME_TEXTS])
{
    size_t at = sizeof *header;
    for (unsigned i = 0; i < HOST_FRAME_TEXTS; i++) {
        const size_t size = header->lengths[i];
        ret_texts[i] = NULL;
        if (size == 0)
            continue;
        if (size > header->prefix.length - at)
            return "a text exceeds its frame";
        if (strnlen(bytes + at, size) != size - 1 || !st_utf8_is_valid(bytes + at, size - 1))
            return "a text is not UTF-8 with one NUL at its end";
        ret_texts[i] = bytes + at;
        at += size;
    }
    if (at != header->prefix.length)
        return "bytes follow the frame's texts";
    if (!ret_texts[HOST_FRAME_TOKEN] || !ret_texts[HOST_FRAME_EFFECT] || !ret_texts[HOST_FRAME_QUERY])
        return "a frame needs a token, an effect and a query";
    return NULL;
}

/* Makes the value the last member or element of `parent`. An element has no name, and the root no parent either. */
static st_node *add_node(host_message *message, st_node *parent, const char *name, st_node value)
{
    PF_ALWAYS(message->node_count < sizeof message->nodes / sizeof *message->nodes);
    st_node *node = &message->nodes[message->node_count++];
    *node = value;
    if (name) {
        node->name = name;
        node->name_length = strlen(name);
    }
    if (!parent)
        return node;
    node->parent = parent;
    node->position = parent->count++;
    if (!parent->first) {
        parent->first = node;
        return node;
    }
    st_node *previous = node - 1;
    while (previous->parent != parent)
        previous--;
    previous->next = node;
    return node;
}

static st_node *add_object(host_message *message, st_node *parent, const char *name)
{
    return add_node(message, parent, name, (st_node){.kind = ST_NODE_OBJECT});
}

static st_node *add_array(host_message *message, st_node *parent, const char *name)
{
    return add_node(message, parent, name, (st_node){.kind = ST_NODE_ARRAY});
}

static void add_text(host_message *message, st_node *parent, const char *name, const char *text)
{
    (void)add_node(message, parent, name, (st_node){.kind = ST_NODE_STRING, .text = text, .length = strlen(text)});
}

static void add_bool(host_message *message, st_node *parent, const char *name, bool value)
{
    (void)add_node(message, parent, name, (st_node){.kind = ST_NODE_BOOL, .boolean = value});
}

static void add_number(host_message *message, st_node *parent, const char *name, uint64_t number)
{
    PF_ALWAYS(message->number_count < sizeof message->numbers / sizeof *message->numbers);
    char *text = message->numbers[message->number_count++];
    const size_t length = (size_t)snprintf(text, sizeof *message->numbers, "%" PRIu64, number);
    (void)add_node(message, parent, name, (st_node){.kind = ST_NODE_NUMBER, .text = text, .length = length});
}

/* Adds the texts from `first` up to, but not including, `end`. */
static void add_texts(host_message *message, st_node *parent, const char *const *texts, host_frame_text first,
                      host_frame_text end)
{
    for (unsigned i = first; i < end; i++)
        if (texts[i])
            add_text(message, parent, text_names[i], texts[i]);
}

/* Adds "inputs" and "bundle", if the statement has inputs. */
static void add_inputs(host_message *message, st_node *params, const host_statement_header *header)
{
    st_node *bundle = NULL;
    for (unsigned i = 0; i < HOST_FRAME_INPUTS; i++) {
        if (header->input_bytes[i] == 0)
            continue;
        if (!bundle) {
            add_text(message, add_array(message, params, "inputs"), NULL, HOST_BUNDLE);
            bundle = add_array(message, params, "bundle");
        }
        st_node *part = add_object(message, bundle, NULL);
        add_text(message, part, "name", input_names[i]);
        add_number(message, part, "bytes", header->input_bytes[i]);
    }
}

static sluice_status add_transaction(host_message *message, st_node *request, unsigned flags, const char *const *texts,
                                     const char **ret_problem, sluice_error *err)
{
    const char *statements = texts[HOST_FRAME_STATEMENTS], *name = text_names[HOST_FRAME_STATEMENTS];
    st_node *transaction = add_object(message, request, "transaction");
    add_texts(message, transaction, texts, HOST_FRAME_AT, HOST_FRAME_STATEMENTS);
    add_bool(message, transaction, "keep", true);
    if (flags & HOST_FRAME_CHANGES_SCHEMA)
        add_bool(message, transaction, "schema", true);
    if (flags & HOST_FRAME_DEFERS_UNIQUE)
        add_bool(message, transaction, "defer_unique", true);
    if (!statements)
        return SLUICE_OK;
    if (strcmp(statements, "[]") == 0) { /* as in every first statement */
        (void)add_array(message, transaction, name);
        return SLUICE_OK;
    }
    PF_TRY(st_tree_parse(statements, strlen(statements), HOST_NODES_MAX, &message->tree, ret_problem, &(uint64_t){0},
                         err));
    (void)add_node(message, transaction, name, *st_tree_root(message->tree));
    return SLUICE_OK;
}

static sluice_status parse_frame(const char *bytes, size_t length, host_message *message, const char **ret_problem,
                                 sluice_error *err)
{
    host_statement_header header;
    const char *texts[HOST_FRAME_TEXTS];
    if (!read_header(bytes, length, &header, sizeof header) || header.flags > HOST_FRAME_FLAGS)
        *ret_problem = "the frame's header is invalid";
    else
        *ret_problem = find_texts(&header, bytes, texts);
    if (*ret_problem)
        return pf_fail(err, SLUICE_INPUT_SYNTAX, "not a valid frame: %s", *ret_problem);

    const bool waits = header.flags & HOST_FRAME_WAITS;
    st_node *root = add_object(message, NULL, NULL);
    message->root = root;
    add_text(message, root, "jsonrpc", "2.0");
    add_text(message, root, "method", "submit");
    if (waits)
        (void)add_node(message, root, "id", (st_node){.kind = ST_NODE_NULL});

    st_node *params = add_object(message, root, "params");
    add_texts(message, params, texts, HOST_FRAME_GRAPH, HOST_FRAME_QUERY);
    add_text(message, params, "operation", "query");
    add_bool(message, params, "wait", waits);
    add_bool(message, params, "stream", waits);
    add_inputs(message, params, &header);

    st_node *request = add_object(message, params, "request");
    add_texts(message, request, texts, HOST_FRAME_QUERY, HOST_FRAME_AT);
    add_text(message, request, "format", "typed");
    if (header.timeout_seconds > 0)
        add_number(message, request, "timeout", header.timeout_seconds);
    if (!texts[HOST_FRAME_AT])
        return SLUICE_OK;
    return add_transaction(message, request, header.flags, texts, ret_problem, err);
}

sluice_status host_message_parse(const char *bytes, size_t length, host_message *ret_message, const char **ret_problem,
                                 sluice_error *err)
{
    ret_message->tree = NULL;
    ret_message->node_count = ret_message->number_count = 0;
    if (host_is_frame(bytes, length))
        return parse_frame(bytes, length, ret_message, ret_problem, err);
    PF_TRY(st_tree_parse(bytes, length, HOST_NODES_MAX, &ret_message->tree, ret_problem, &(uint64_t){0}, err));
    ret_message->root = st_tree_root(ret_message->tree);
    return SLUICE_OK;
}

void host_message_free(host_message *message)
{
    st_tree_free(message->tree);
}

/* ---- replies ---- */

sluice_status host_frame_put_reply(const host_framed_reply *reply, pf_buffer *out, sluice_error *err)
{
    const host_reply_header header = {.prefix = make_prefix(sizeof header + reply->length),
                                      .kind = reply->kind,
                                      .attempt = reply->attempt,
                                      .exit = reply->exit};
    PF_TRY(pf_buffer_reserve(out, header.prefix.length + 1, err));
    PF_TRY(pf_buffer_append(out, &header, sizeof header, err));
    if (reply->length > 0)
        PF_TRY(pf_buffer_append(out, reply->bytes, reply->length, err));
    return pf_buffer_append(out, "\n", 1, err);
}

bool host_frame_read_reply(const uint8_t *bytes, size_t length, host_framed_reply *ret_reply)
{
    host_reply_header header;
    if (!read_header(bytes, length, &header, sizeof header) || header.kind > HOST_REPLY_END)
        return false;
    *ret_reply = (host_framed_reply){.kind = (host_reply_kind)header.kind,
                                     .attempt = header.attempt,
                                     .exit = header.exit,
                                     .bytes = bytes + sizeof header,
                                     .length = length - sizeof header};
    return true;
}
