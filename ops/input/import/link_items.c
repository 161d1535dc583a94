/*
 * Reads the references in a cell: a JSON array, a list in brackets as Python or PostgreSQL writes it, or separated text.
 */
#include "ops/input/import/links.h"
#include "store/arrow/list.h"
#include "store/format/tokens.h"

char imp_form_parse(wk_name text)
{
    if (imp_equals(text, "one"))
        return IMP_FORM_ONE;
    if (imp_equals(text, "list"))
        return IMP_FORM_LIST;
    return text.length == 1 && text.text[0] >= ' ' && text.text[0] <= '~' ? text.text[0] : (char)IMP_FORM_NONE;
}

const char *imp_split_link_value(imp_job *job, const char *value, char *ret_form, const char **ret_label)
{
    const char *colon = strrchr(value, ':');

    *ret_label = NULL;
    if (colon && colon[1] != ']') {
        *ret_label = colon + 1;
        value = imp_format(job, "%.*s", (int)(colon - value), value);
    }
    const size_t length = strlen(value);
    const char *open = strrchr(value, '[');
    *ret_form = IMP_FORM_NONE;
    if (open && value[length - 1] == ']')
        *ret_form = imp_form_parse((wk_name){open + 1, (size_t)(value + length - open) - 2});
    return *ret_form ? imp_format(job, "%.*s", (int)(open - value), value) : value;
}

const char *imp_form_text(imp_job *job, char form)
{
    return form == IMP_FORM_ONE ? "one" : form == IMP_FORM_LIST ? "list" : imp_format(job, "%c", form);
}

static sluice_status deliver(const imp_items *items, wk_cell item, sluice_error *err)
{
    const bool is_null = item.length == 0 || (items->type != ST_STRING && item.kind == WK_CELL_BARE &&
                                              wk_is_null_word(item.text, item.length, false));

    return is_null ? SLUICE_OK : items->each(items->context, &item, err);
}

/* ---- JSON, which has been checked ---- */

/* Takes the value that starts with `token`. An object with the wanted member stands for that member. */
static sluice_status take_value(const imp_items *items, st_tokens *tokens, const st_token *token, pf_buffer *decoded,
                                sluice_error *err)
{
    st_tokens inside = *tokens;
    st_token name, value;

    (void)st_tokens_skip(tokens, token);
    while (token->kind == ST_TOKEN_OBJECT && st_tokens_next(&inside, &name) && name.kind == ST_TOKEN_NAME &&
           st_tokens_next(&inside, &value)) {
        if (st_token_is(&name, items->member))
            return take_value(items, &inside, &value, decoded, err);
        (void)st_tokens_skip(&inside, &value);
    }
    if (token->kind == ST_TOKEN_NULL)
        return SLUICE_OK;
    if (token->kind != ST_TOKEN_STRING)
        return deliver(items, (wk_cell){WK_CELL_BARE, token->text, (size_t)(tokens->at - token->text)}, err);
    if (!token->escaped)
        return deliver(items, (wk_cell){WK_CELL_STRING, token->text, token->length}, err);
    decoded->length = 0;
    PF_TRY(st_token_decode(token, decoded, err));
    return deliver(items, (wk_cell){WK_CELL_STRING, (const char *)decoded->data, decoded->length}, err);
}

static sluice_status read_json(const imp_items *items, const wk_cell *cell, sluice_error *err)
{
    sluice_status status = SLUICE_OK;
    pf_buffer decoded = {0};
    st_tokens tokens;
    st_token token;

    st_tokens_begin_data(&tokens, cell->text, cell->length);
    (void)st_tokens_next(&tokens, &token);
    if (token.kind == ST_TOKEN_OBJECT)
        status = take_value(items, &tokens, &token, &decoded, err);
    else
        while (status == SLUICE_OK && st_tokens_next(&tokens, &token) && token.kind != ST_TOKEN_ARRAY_END)
            status = take_value(items, &tokens, &token, &decoded, err);
    pf_buffer_free(&decoded);
    return status;
}

/* An array, or an object other than {}, which is also PostgreSQL's empty list. */
static bool is_json(const wk_cell *cell)
{
    st_tokens tokens;
    st_token token;

    if (cell->kind == WK_CELL_LIST)
        return true;
    st_tokens_begin_data(&tokens, cell->text, cell->length);
    return (cell->text[0] == '[' || (cell->text[0] == '{' && cell->length > 2)) && st_tokens_next(&tokens, &token) &&
           st_tokens_skip(&tokens, &token) && st_tokens_next(&tokens, &token);
}

/* ---- text ---- */

static sluice_status read_bracketed(const imp_items *items, const wk_cell *cell, bool *ret_is_list, sluice_error *err)
{
    const st_type type = ST_LIST_OF(ST_STRING);
    st_datum_room room = {0};
    st_datum list, item;
    sluice_status status = st_datum_parse(type, (st_text_style){0}, cell->text, cell->length, &room, &list, NULL);

    *ret_is_list = status == SLUICE_OK;
    status = *ret_is_list || status == SLUICE_CONSTRAINT_TYPE ? SLUICE_OK : pf_fail_memory(err);
    while (*ret_is_list && status == SLUICE_OK && st_items_next(type, &list, &item))
        status = deliver(items, (wk_cell){WK_CELL_BARE, item.bytes, item.bytes ? item.length : 0}, err);
    pf_buffer_free(&room.buffer);
    return status;
}

/* Spaces around an item are not part of it. */
static sluice_status read_separated(const imp_items *items, const wk_cell *cell, sluice_error *err)
{
    for (size_t start = 0, end; start < cell->length; start = end + 1) {
        const char *separator = memchr(cell->text + start, items->form, cell->length - start);
        end = separator ? (size_t)(separator - cell->text) : cell->length;
        wk_cell item = {WK_CELL_BARE, cell->text + start, end - start};
        for (; item.length > 0 && item.text[0] == ' '; item.length--)
            item.text++;
        while (item.length > 0 && item.text[item.length - 1] == ' ')
            item.length--;
        PF_TRY(deliver(items, item, err));
    }
    return SLUICE_OK;
}

sluice_status imp_each_item(const imp_items *items, const wk_cell *cell, bool *ret_is_list, sluice_error *err)
{
    bool unwanted, *is_list = ret_is_list ? ret_is_list : &unwanted;

    *is_list = false;
    if (cell->kind <= WK_CELL_NULL || cell->length == 0)
        return SLUICE_OK;
    if (items->form == IMP_FORM_ONE)
        return deliver(items, *cell, err);
    if ((*is_list = (items->form == IMP_FORM_LIST || cell->kind == WK_CELL_LIST) && is_json(cell)))
        return read_json(items, cell, err);
    if ((*is_list = items->form != IMP_FORM_LIST && memchr(cell->text, items->form, cell->length)))
        return read_separated(items, cell, err);
    if (items->form == IMP_FORM_LIST)
        PF_TRY(read_bracketed(items, cell, is_list, err));
    return *is_list ? SLUICE_OK : deliver(items, *cell, err);
}
