/* See merge_named.h. */
#include "adapters/merge/merge_named.h"

static sluice_status refuse(const char *text, const char *problem, sluice_error *err)
{
    (void)pf_fail_private(err, SLUICE_USAGE, "invalid --pair", "--pair %.255s: %s", text, problem);
    pf_hint(err, "name what identifies a row of an open graph, such as KNOWS, PAID.day or Person.name,born");
    return SLUICE_USAGE;
}

sluice_status mrg_named_parse(const st_schema *schema, const char *text, mrg_named *ret_named, sluice_error *err)
{
    const char *rest = text + (text[0] == ':');
    if (!schema->open)
        return refuse(text, "the schema is closed", err);
    *ret_named = (mrg_named){0};
    do {
        const size_t length = strcspn(rest, ret_named->count == 0 ? "." : ",");
        if (ret_named->count > ST_KEY_MEMBERS_MAX)
            return refuse(text, "too many properties", err);
        if (length == 0 || length >= sizeof *ret_named->names)
            return refuse(text, "a name must have 1 to 255 bytes", err);
        memcpy(ret_named->names[ret_named->count++], rest, length);
        rest += length;
    } while (*rest++);
    for (const st_type_def *type = schema->types; type < schema->types + schema->type_count; type++)
        if (mrg_named_fits(ret_named, type) &&
            (!type->edge || !type->shared || st_labels_has(&schema->shared_labels, ret_named->names[0])))
            return SLUICE_OK;
    return refuse(text,
                  ret_named->count == 1 ? "this is no relationship type, or it has a declared key"
                                        : "no type has this label and these properties, or it has a declared key",
                  err);
}

/* Nodes need a property: a label alone would pair them at random. */
bool mrg_named_fits(const mrg_named *named, const st_type_def *type)
{
    for (uint32_t i = 1; i < named->count; i++)
        if (!st_type_may_have_property(type, named->names[i], strlen(named->names[i])))
            return false;
    return mrg_may_have_twins(type) && (type->edge || named->count > 1) &&
           st_type_may_have_label(type, named->names[0]);
}

sluice_status mrg_named_hash(const mrg_named *named, mrg_room *room, const mrg_element *element, uint64_t *ret_hash,
                             sluice_error *err)
{
    uint64_t sum = 0, term;
    *ret_hash = 0;
    for (uint32_t i = 0; i < named->count; i++) {
        const mrg_item *item = mrg_element_find(element, i == 0 ? MRG_LABEL : MRG_PROPERTY, named->names[i]);
        if (!item)
            return SLUICE_OK;
        PF_TRY(mrg_item_term(room, item, &term, err));
        sum += term;
    }
    *ret_hash = sum | 1;
    return SLUICE_OK;
}
