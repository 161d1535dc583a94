/*
 * Reads single values of the configuration, and reports a fault with its file, line and path.
 */
#include "host/base/config_parser.h"
#include "store/schema/nearest.h"
#include "store/value/quantity.h"
#include "store/value/scalar.h"
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

sluice_status config_report(const config_parser *parser, const st_node *at, bool quotes_input, const char *fmt, ...)
{
    char path[512], text[768], safe[80];
    va_list args;
    va_start(args, fmt);
    (void)vsnprintf(text, sizeof text, fmt, args);
    va_end(args);
    st_node_path(at, path, sizeof path);
    if (!parser->file) /* a request, whose user has seen no lines */
        return pf_fail_private(parser->err, SLUICE_INPUT_SYNTAX,
                               quotes_input ? "the request has an invalid name or setting" : text, "%s: %s", path,
                               text);
    (void)snprintf(safe, sizeof safe, "error in line %llu of the configuration", (unsigned long long)at->line);
    return pf_fail_private(parser->err, SLUICE_INPUT_SYNTAX, safe, "%s:%llu: %s%s%s", parser->file,
                           (unsigned long long)at->line, path, path[0] ? ": " : "", text);
}

sluice_status config_expect(const config_parser *parser, const st_node *node, st_node_kind kind)
{
    if (node->kind == kind)
        return SLUICE_OK;
    return config_plain_fault(parser, node, "%s was expected, not %s", st_node_kind_name(kind),
                              st_node_kind_name(node->kind));
}

sluice_status config_expect_members(const config_parser *parser, const st_node *object, const char *const *names)
{
    PF_TRY(config_expect(parser, object, ST_NODE_OBJECT));
    for (const st_node *member = object->first; member; member = member->next) {
        st_nearest nearest;
        bool known = false;
        st_nearest_begin(&nearest, member->name);
        for (const char *const *name = names; *name && !known; name++) {
            known = strcmp(*name, member->name) == 0;
            st_nearest_offer(&nearest, *name);
        }
        if (known)
            continue;
        sluice_status status = config_plain_fault(parser, member, "unknown name");
        if (nearest.best)
            pf_hint(parser->err, "did you mean \"%s\"?", nearest.best);
        return status;
    }
    return SLUICE_OK;
}

static bool counts_seconds(const char *name)
{
    const char *last_word = strrchr(name, '_');
    return last_word && strcmp(last_word, "_seconds") == 0;
}

static sluice_status read_seconds_text(const config_parser *parser, const st_node *node, uint64_t least, uint64_t most,
                                       uint64_t *value)
{
    uint64_t ms = 0;
    const bool is_whole = strlen(node->text) == node->length && st_parse_seconds(node->text, &ms) && ms % 1000 == 0;
    if (!is_whole || ms / 1000 < least || ms / 1000 > most)
        return config_fault(parser, node, "\"%s\" is not a duration of %llu to %llu whole seconds", node->text,
                            (unsigned long long)least, (unsigned long long)most);
    *value = ms / 1000;
    return SLUICE_OK;
}

/* A whole number from `least` to `most`, or a duration if the name ends in "_seconds". What is absent leaves *value as
 * it is. */
sluice_status config_read_number(const config_parser *parser, const st_node *object, const char *name, uint64_t least,
                                 uint64_t most, uint64_t *value)
{
    const st_node *node = st_node_member(object, name);
    if (!node)
        return SLUICE_OK;
    if (node->kind == ST_NODE_STRING && counts_seconds(name))
        return read_seconds_text(parser, node, least, most, value);
    PF_TRY(config_expect(parser, node, ST_NODE_NUMBER));
    uint64_t number;
    if (st_parse_u64(node->text, node->length, &number) != ST_PARSE_OK || number < least || number > most)
        return config_fault(parser, node, "%s is not an integer from %llu to %llu", node->text,
                            (unsigned long long)least, (unsigned long long)most);
    *value = number;
    return SLUICE_OK;
}

sluice_status config_read_flag(const config_parser *parser, const st_node *object, const char *name, bool *value)
{
    const st_node *node = st_node_member(object, name);
    *value = node && node->boolean;
    return node ? config_expect(parser, node, ST_NODE_BOOL) : SLUICE_OK;
}

sluice_status config_read_u32(const config_parser *parser, const st_node *object, const char *name, uint32_t least,
                              uint32_t most, uint32_t *value)
{
    uint64_t wide = *value;
    PF_TRY(config_read_number(parser, object, name, least, most, &wide));
    *value = (uint32_t)wide;
    return SLUICE_OK;
}

/* "512M", or a number of bytes. */
sluice_status config_read_size(const config_parser *parser, const st_node *object, const char *name, uint64_t least,
                               uint64_t *value)
{
    const st_node *node = st_node_member(object, name);
    if (!node)
        return SLUICE_OK;
    if (node->kind == ST_NODE_NUMBER)
        return config_read_number(parser, object, name, least, INT64_MAX, value);
    PF_TRY(config_expect(parser, node, ST_NODE_STRING));
    if (strlen(node->text) != node->length || !st_parse_size(node->text, value))
        return config_fault(parser, node, "\"%s\" is not a size such as \"512M\"", node->text);
    if (*value < least)
        return config_fault(parser, node, "\"%s\" is too little: the minimum is %lluM", node->text,
                            (unsigned long long)(least >> 20));
    return SLUICE_OK;
}

bool host_parse_duration(const char *text, uint64_t *ret_seconds)
{
    const uint64_t century_ms = UINT64_C(36525) * 86400000;
    uint64_t ms = 0;
    if (!st_parse_span(text, &ms))
        return false;
    if (ms > century_ms)
        ms = century_ms;
    *ret_seconds = (ms + 999) / 1000;
    return true;
}

sluice_status config_read_duration(const config_parser *parser, const st_node *node, uint64_t *seconds)
{
    if (!node)
        return SLUICE_OK;
    PF_TRY(config_expect(parser, node, ST_NODE_STRING));
    if (strlen(node->text) != node->length || !host_parse_duration(node->text, seconds))
        return config_fault(parser, node, "\"%s\" is not a duration: a number and s, m, h, d or w, like 30d",
                            node->text);
    return SLUICE_OK;
}

sluice_status config_copy_text(const config_parser *parser, const char *text, char **ret_copy)
{
    *ret_copy = strdup(text);
    return *ret_copy ? SLUICE_OK : pf_fail_memory(parser->err);
}

/* Relative paths begin at the folder of the configuration file. */
sluice_status config_read_path(const config_parser *parser, const st_node *node, char **ret_path)
{
    PF_TRY(config_expect(parser, node, ST_NODE_STRING));
    if (node->length == 0 || strlen(node->text) != node->length)
        return config_plain_fault(parser, node, "invalid path");
    if (node->text[0] == '/')
        return config_copy_text(parser, node->text, ret_path);
    size_t folder = strlen(parser->folder);
    char *path = malloc(folder + node->length + 1);
    if (!path)
        return pf_fail_memory(parser->err);
    memcpy(path, parser->folder, folder);
    memcpy(path + folder, node->text, node->length + 1);
    *ret_path = path;
    return SLUICE_OK;
}

sluice_status config_read_choice(const config_parser *parser, const st_node *object, const char *name,
                                 const char *const *choices, uint32_t count, uint32_t *value)
{
    char list[64] = "", *end = list;
    const st_node *node = st_node_member(object, name);
    if (!node)
        return SLUICE_OK;
    PF_TRY(config_expect(parser, node, ST_NODE_STRING));
    for (uint32_t i = 0; i < count; i++) {
        if (strcmp(node->text, choices[i]) == 0) {
            *value = i;
            return SLUICE_OK;
        }
        end = stpcpy(stpcpy(end, i ? ", " : ""), choices[i]);
    }
    return config_fault(parser, node, "\"%s\" is not one of %s", node->text, list);
}

sluice_status config_require_text(const config_parser *parser, const st_node *object, const char *name,
                                  const st_node **ret_node)
{
    *ret_node = st_node_member(object, name);
    return *ret_node ? config_expect(parser, *ret_node, ST_NODE_STRING)
                     : config_plain_fault(parser, object, "\"%s\" is missing", name);
}
