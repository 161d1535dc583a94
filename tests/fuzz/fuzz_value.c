/*
 * A type's name, a line feed, and any bytes. As text they are refused, or give a value that survives both its text and
 * its JSON. As a stored list they are read or found corrupt. As a CSV field, they load as each type that inference allows.
 */
#include "store/value/value.h"
#include "support.h"
#include "worker/ingest/natural.h"

static void demand_same(st_datum a, st_datum b)
{
    fuzz_demand(st_datum_compare(ST_BYTES, a, b) == 0);
}

static void round_trip(st_type type, st_datum value)
{
    st_datum_room room = {0};
    st_datum again;
    pf_buffer text = {0};
    st_tree *tree = NULL;
    const char *problem;
    uint64_t line;

    fuzz_demand(st_datum_text(type, value, &text, NULL) == SLUICE_OK);
    fuzz_demand(st_datum_parse(type, (st_text_style){0}, (char *)text.data, text.length, &room, &again, NULL) ==
                SLUICE_OK);
    demand_same(value, again);
    text.length = 0;
    fuzz_demand(st_datum_json(type, value, &text, NULL) == SLUICE_OK);
    fuzz_demand(st_tree_parse((char *)text.data, text.length, UINT32_MAX, &tree, &problem, &line, NULL) == SLUICE_OK);
    fuzz_demand(st_datum_from_node(type, st_tree_root(tree), &room, &again, NULL) == SLUICE_OK);
    demand_same(value, again);
    st_tree_free(tree);
    pf_buffer_free(&text);
    pf_buffer_free(&room.buffer);
}

static void load_as_inferred(const wk_spelling *spelling, const char *text, size_t length)
{
    wk_nature nature = wk_nature_of(spelling, &(wk_cell){WK_CELL_BARE, text, length});
    char spelled[WK_SPELLED_MAX];
    st_datum_room room = {0};
    st_datum value;

    (void)wk_spelling_hint(text, length, true);
    for (st_type type = ST_BOOL; type <= ST_TIMESTAMP; type++) {
        size_t size = wk_respell(spelling, type, text, length, spelled);
        if (nature.natural & 1u << type && type != ST_STRING)
            fuzz_demand(st_datum_parse(type, (st_text_style){0}, text, length, &room, &value, NULL) == SLUICE_OK ||
                        st_datum_parse(type, (st_text_style){0}, spelled, size, &room, &value, NULL) == SLUICE_OK);
    }
    pf_buffer_free(&room.buffer);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    char name[ST_TYPE_TEXT] = "";
    const uint8_t *feed = size ? memchr(data, '\n', size < sizeof name ? size : sizeof name) : NULL;
    st_type type, again;
    st_datum_room room = {0};

    if (!feed || !st_type_parse(memcpy(name, data, (size_t)(feed - data)), &type))
        return 0;
    fuzz_demand(st_type_parse(st_type_name(type), &again) && again == type);
    st_datum input = {feed + 1, size - (size_t)(feed + 1 - data)}, value;
    for (int styled = 0; styled < 2; styled++) {
        load_as_inferred(&(wk_spelling){.decimal_comma = styled}, input.bytes, input.length);
        st_text_style style = styled ? (st_text_style){.separator = ';', .zone = 90} : (st_text_style){0};
        sluice_status status = st_datum_parse(type, style, input.bytes, input.length, &room, &value, NULL);
        fuzz_demand(status == SLUICE_OK || status == SLUICE_CONSTRAINT_TYPE);
        if (status == SLUICE_OK && value.bytes && type != ST_STRING) /* loads refuse NUL in strings before parsing */
            round_trip(type, value);
    }
    if (st_type_has_items(type) && st_type_item(type) != ST_STRING) {
        sluice_status status = st_datum_text(type, input, &room.buffer, NULL);
        fuzz_demand(status == SLUICE_OK || status == SLUICE_CORRUPT);
    }
    pf_buffer_free(&room.buffer);
    return 0;
}
