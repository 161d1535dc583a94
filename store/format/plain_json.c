/* Parsing plain JSON in place (store/format/plain_json.h). The allocation holds the nodes, then a copy of the text. */
#include "store/format/plain_json.h"
#include <stdlib.h>
#include <string.h>

#define DIGITS_MAX 9 /* fits cJSON's int */
#define LENGTH_MAX ((size_t)1 << 20)

typedef struct parser {
    char *at; /* the text ends with a zero byte, at which every rule fails */
    cJSON *next_node;
    const char *list; /* NULL: none is streamed */
    st_json_item_fn *each;
    void *context;
} parser;

static bool take(parser *in, char byte)
{
    bool found = *in->at == byte;
    in->at += found;
    return found;
}

static char *take_string(parser *in)
{
    char *end = take(in, '"') ? strchr(in->at, '"') : NULL, *text = in->at;
    if (!end)
        return NULL;
    *end = '\0';
    in->at = end + 1;
    return text;
}

static bool take_word(parser *in, const char *word, int type, cJSON *node)
{
    size_t length = strlen(word);
    if (strncmp(in->at, word, length) != 0)
        return false;
    in->at += length;
    node->type = type;
    return true;
}

static bool take_number(parser *in, cJSON *node)
{
    const char *start = in->at;
    while (*in->at >= '0' && *in->at <= '9' && in->at - start < DIGITS_MAX)
        node->valueint = node->valueint * 10 + (*in->at++ - '0');
    node->type = cJSON_Number;
    node->valuedouble = node->valueint;
    return in->at > start;
}

static bool take_value(parser *in, cJSON *node, unsigned depth);

static bool take_members(parser *in, cJSON *parent, int type, char close, unsigned depth)
{
    cJSON **link = &parent->child;
    const bool streamed =
        depth == 1 && in->list && type == cJSON_Array && parent->string && strcmp(parent->string, in->list) == 0;
    parent->type = type;
    if (take(in, close))
        return true;
    do {
        cJSON *node = *link = in->next_node++;
        *node = (cJSON){0};
        link = &node->next;
        if (type == cJSON_Object && !((node->string = take_string(in)) && take(in, ':')))
            return false;
        if (depth == ST_JSON_DEPTH || !take_value(in, node, depth + 1))
            return false;
        if (streamed) {
            if (!in->each(node, in->context))
                return false;
            in->next_node = node;
            link = &parent->child;
            *link = NULL;
        }
    } while (take(in, ','));
    return take(in, close);
}

static bool take_value(parser *in, cJSON *node, unsigned depth)
{
    if (*in->at == '"') {
        node->type = cJSON_String;
        node->valuestring = take_string(in);
        return node->valuestring != NULL;
    }
    if (take(in, '{'))
        return take_members(in, node, cJSON_Object, '}', depth);
    if (take(in, '['))
        return take_members(in, node, cJSON_Array, ']', depth);
    return take_number(in, node) || take_word(in, "null", cJSON_NULL, node) ||
           take_word(in, "true", cJSON_True, node) || take_word(in, "false", cJSON_False, node);
}

cJSON *st_json_parse_plain(const void *bytes, size_t length)
{
    return st_json_stream_plain(bytes, length, NULL, NULL, NULL);
}

cJSON *st_json_stream_plain(const void *bytes, size_t length, const char *list, st_json_item_fn *each, void *context)
{
    const char *text = bytes;
    uint32_t count = 1; /* the root; every other node follows one of these bytes */
    if (length == 0 || length > LENGTH_MAX || memchr(text, '\\', length))
        return NULL;
    for (size_t i = 0; i < length; i++)
        count += (uint8_t)((text[i] == ',') | (text[i] == '[') | (text[i] == '{'));
    cJSON *nodes = malloc(count * sizeof *nodes + length + 1);
    if (!nodes)
        return NULL;
    parser in = {memcpy(nodes + count, text, length), nodes + 1, list, each, context};
    char *end = in.at + length;
    *end = '\0';
    *nodes = (cJSON){0};
    if (take_value(&in, nodes, 0) && take(&in, '\n') && in.at == end)
        return nodes;
    free(nodes);
    return NULL;
}
