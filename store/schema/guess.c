/* See guess.h. */
#include "store/schema/guess.h"
#include "store/format/json.h"
#include "store/schema/grow.h"
#include "store/value/scalar.h"

void st_schema_copy_guesses(const st_schema *from, st_schema *to)
{
    for (st_type_def *type = to->types; type < to->types + to->type_count; type++) {
        const st_type_def *other = st_schema_find(from, type->name);
        for (uint32_t i = 0; other && i < other->property_count; i++) {
            const st_property *guessed = &other->properties[i];
            const int at = guessed->guess ? st_type_find_property(type, guessed->name) : -1;
            if (at < 0 || type->properties[at].type != guessed->type)
                continue;
            type->properties[at].guess = guessed->guess;
            type->properties[at].inferred |= guessed->inferred && type->properties[at].id == 0;
        }
    }
}

bool st_type_has_guess(const st_type_def *type)
{
    for (uint32_t i = 0; i < type->property_count; i++)
        if (type->properties[i].guess)
            return true;
    return false;
}

bool st_schema_has_guesses(const st_schema *schema)
{
    for (uint32_t i = 0; i < schema->type_count; i++)
        if (st_type_has_guess(&schema->types[i]))
            return true;
    return false;
}

sluice_status st_guesses_write(const st_schema *schema, pf_buffer *text, sluice_error *err)
{
    st_json json;

    st_json_begin(&json, text);
    st_json_object(&json);
    for (const st_type_def *type = schema->types; type < schema->types + schema->type_count; type++) {
        if (!st_type_has_guess(type))
            continue;
        st_json_name(&json, type->name);
        st_json_object(&json);
        for (const st_property *each = type->properties; each < type->properties + type->property_count; each++) {
            if (!each->guess)
                continue;
            st_json_name(&json, each->name);
            if (!schema->open && each->type == ST_STRING && st_property_is_inferred(each))
                st_json_null(&json);
            else
                st_json_unsigned(&json, each->guess & ~ST_GUESSED);
        }
        st_json_object_end(&json);
    }
    st_json_object_end(&json);
    return st_json_end(&json, false, err);
}

static sluice_status parse_bits(const st_schema_parser *parser, const st_node *node, uint64_t *ret_bits)
{
    PF_TRY(st_schema_expect(parser, node, ST_NODE_NUMBER));
    if (st_parse_u64(node->text, node->length, ret_bits) != ST_PARSE_OK || *ret_bits > UINT16_MAX)
        return st_schema_fault(parser, node, SLUICE_INPUT_SYNTAX, "an integer up to %u was expected", UINT16_MAX);
    return SLUICE_OK;
}

static sluice_status parse_type(const st_schema_parser *parser, const st_node *node, st_type_def *type)
{
    PF_TRY(st_schema_expect(parser, node, ST_NODE_OBJECT));
    for (const st_node *member = node->first; member; member = member->next) {
        const int at = st_type_find_property(type, member->name);
        uint64_t bits = 0;
        if (member->kind != ST_NODE_NULL)
            PF_TRY(parse_bits(parser, member, &bits));
        if (at < 0)
            continue;
        type->properties[at].guess = (st_guess)(ST_GUESSED | bits);
        type->properties[at].inferred |= member->kind == ST_NODE_NULL;
    }
    return SLUICE_OK;
}

sluice_status st_guesses_parse(const st_schema_parser *parser, const st_node *node, st_schema *schema)
{
    if (!node)
        return SLUICE_OK;
    PF_TRY(st_schema_expect(parser, node, ST_NODE_OBJECT));
    for (const st_node *member = node->first; member; member = member->next) {
        const st_type_def *type = st_schema_find(schema, member->name);
        if (type)
            PF_TRY(parse_type(parser, member, &schema->types[type - schema->types]));
    }
    return SLUICE_OK;
}
