/* See merge_named.h. */
#include "adapters/merge/base/merge_named.h"
#include <ctype.h>

static sluice_status refuse(const char *text, const char *problem, sluice_error *err)
{
    (void)pf_fail_private(err, SLUICE_USAGE, "invalid --pair", "--pair %.255s: %s", text, problem);
    pf_hint(err, "name what identifies a row, such as KNOWS, PAID.day or Person.name,born");
    return SLUICE_USAGE;
}

/* The length of a name in backticks that ends the text or is followed by the separator; else 0. */
static size_t quoted_length(const char *text, char separator)
{
    for (size_t i = 1; text[0] == '`' && text[i]; i += text[i] == '`' ? 2 : 1)
        if (text[i] == '`' && text[i + 1] != '`')
            return !text[i + 1] || text[i + 1] == separator ? i + 1 : 0;
    return 0;
}

/* Moves *rest past the next name. False if that is too long. */
static bool take_name(const char **rest, char separator, char *ret_name, size_t size)
{
    const size_t quoted = quoted_length(*rest, separator);
    const char *at = *rest + (quoted > 0);
    size_t length = 0;
    *rest += quoted ? quoted : strcspn(*rest, (const char[]){separator, '\0'});
    for (; at < *rest - (quoted > 0) && length < size; at += quoted && *at == '`' ? 2 : 1)
        ret_name[length++] = *at;
    return length < size;
}

sluice_status mrg_named_parse(const st_schema *schema, const char *text, mrg_named *ret_named, sluice_error *err)
{
    const char *rest = text + (text[0] == ':');
    *ret_named = (mrg_named){0};
    do {
        const bool is_label = ret_named->count == 0;
        if ((ret_named->all_properties = ret_named->count == 1 && strcmp(rest, "*") == 0))
            break;
        if (ret_named->count > ST_KEY_MEMBERS_MAX)
            return refuse(text, "too many properties", err);
        char *name = ret_named->names[ret_named->count++];
        if (!take_name(&rest, is_label ? '.' : ',', name, sizeof *ret_named->names) || (!*name && !(is_label && *rest)))
            return refuse(text, "a name must have 1 to 255 bytes", err);
    } while (*rest++);
    for (const st_type_def *type = schema->types; type < schema->types + schema->type_count; type++)
        if (mrg_named_fits(ret_named, type) &&
            (!type->edge || !type->shared || st_labels_has(&schema->shared_labels, ret_named->names[0])))
            return SLUICE_OK;
    return refuse(text,
                  ret_named->count == 1 && !ret_named->all_properties
                      ? "this is not a relationship type, or it has a declared key"
                      : "no type has this label and these properties, or it has a declared key",
                  err);
}

static sluice_status format_name(const char *name, const char *specials, pf_buffer *out, sluice_error *err)
{
    const bool is_quoted = strpbrk(name, specials) != NULL;
    PF_TRY(pf_buffer_append_text(out, is_quoted ? "`" : "", err));
    for (; *name; name++)
        PF_TRY(*name == '`' ? pf_buffer_append_text(out, "``", err) : pf_buffer_append(out, name, 1, err));
    return pf_buffer_append_text(out, is_quoted ? "`" : "", err);
}

static sluice_status format_names(const mrg_named *named, pf_buffer *out, sluice_error *err)
{
    PF_TRY(format_name(named->names[0], "`.:-", out, err));
    for (uint32_t i = 1; i < named->count; i++) {
        PF_TRY(pf_buffer_append_text(out, i == 1 ? "." : ",", err));
        PF_TRY(format_name(named->names[i], "`,*", out, err));
    }
    return pf_buffer_append_text(out, named->all_properties ? ".*" : "", err);
}

sluice_status mrg_named_format(const mrg_named *named, pf_buffer *out, sluice_error *err)
{
    pf_buffer text = {0};
    bool is_plain = true;
    sluice_status status;
    PF_GOTO(status, done, format_names(named, &text, err));
    for (size_t i = 0; i < text.length; i++)
        is_plain &= isalnum(text.data[i]) || text.data[i] >= 0x80 || strchr("_.,", text.data[i]);
    PF_GOTO(status, done, pf_buffer_append_text(out, is_plain ? "" : "'", err));
    for (size_t i = 0; i < text.length; i++)
        PF_GOTO(status, done,
                text.data[i] == '\'' ? pf_buffer_append_text(out, "'\\''", err)
                                     : pf_buffer_append(out, &text.data[i], 1, err));
    status = pf_buffer_append_text(out, is_plain ? "" : "'", err);
done:
    pf_buffer_free(&text);
    return status;
}

/* Nodes need a property: a label alone would pair them at random. */
bool mrg_named_fits(const mrg_named *named, const st_type_def *type)
{
    for (uint32_t i = 1; i < named->count; i++)
        if (!st_type_may_have_property(type, named->names[i], strlen(named->names[i])))
            return false;
    return mrg_may_have_twins(type) && (type->edge || named->count > 1 || named->all_properties) &&
           (named->names[0][0] ? st_type_may_have_label(type, named->names[0]) : !type->edge);
}

sluice_status mrg_named_hash(const mrg_named *named, mrg_room *room, const mrg_element *element, uint64_t *ret_hash,
                             sluice_error *err)
{
    uint64_t sum = 0, term;
    *ret_hash = 0;
    for (uint32_t i = named->names[0][0] ? 0 : 1; i < named->count; i++) {
        const mrg_item *item = mrg_element_find(element, i == 0 ? MRG_LABEL : MRG_PROPERTY, named->names[i]);
        if (!item)
            return SLUICE_OK;
        PF_TRY(mrg_item_term(room, item, &term, err));
        sum += term;
    }
    for (size_t i = 0; named->all_properties && i < element->count; i++)
        if (element->items[i].kind == MRG_PROPERTY) {
            PF_TRY(mrg_item_term(room, &element->items[i], &term, err));
            sum += term;
        }
    *ret_hash = sum | 1;
    return SLUICE_OK;
}
