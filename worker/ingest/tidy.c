#include "worker/ingest/tidy.h"

#include "platform/buffer.h"
#include "platform/files/decode.h"
#include "worker/ingest/lexer.h"
#include "worker/ingest/padding.h"
#include <string.h>

#define PIECE      16384u     /* also the longest row that can count as blank */
#define BLANKS_MAX (1u << 20) /* that trimming holds back */

typedef struct tidier {
    const wk_flow *flow;
    const wk_dialect *dialect;
    pf_decoder decoder;
    pf_buffer out;
    pf_buffer blanks; /* when trimming: those after a field's text, which are dropped unless more text follows */
    uint8_t character[WK_PADDING_MAX]; /* likewise: the first bytes of one that may be padding */
    size_t character_length;
    wk_lexer lexer;
    wk_lex_state state;
    uint64_t lines, rows, delimiters, wanted; /* wanted: fields per row; 0 before the first */
    uint64_t spare,
        usual;  /* delimiters that are held back, since only empty fields may follow; those of the second row */
    size_t row; /* where the current one starts in `out` */
    bool has_text, started, filled, dropping, gap, after_cr;
    uint32_t braces; /* open in a value among spaces, which is being quoted */
} tidier;

static bool rewrites_rows(wk_format format, const wk_dialect *d)
{
    return format == WK_FORMAT_CSV &&
           (d->skip_lines || d->comment || d->cr_lines || d->whitespace || d->skip_blank_rows || d->short_rows ||
            d->skip_initial_space || d->trim || d->spare_delimiters);
}

bool wk_needs_tidying(wk_format format, const wk_dialect *dialect)
{
    return rewrites_rows(format, dialect) || (dialect->encoding && format != WK_FORMAT_ARROW);
}

static sluice_status flush(tidier *t, sluice_error *err)
{
    size_t length = t->out.length;
    t->out.length = t->row = 0;
    return length ? t->flow->give(t->flow->context, t->out.data, length, err) : SLUICE_OK;
}

static sluice_status put(tidier *t, uint8_t byte, sluice_error *err)
{
    unsigned step = t->lexer.step[t->state][t->lexer.class_of[byte]];

    t->state = step & WK_LEX_NEXT;
    t->delimiters += (step & WK_LEX_FIELD) != 0;
    t->out.data[t->out.length++] = byte;
    if (t->out.length < 2 * PIECE)
        return SLUICE_OK;
    t->filled = true;
    return flush(t, err);
}

static sluice_status release_delimiters(tidier *t, sluice_error *err)
{
    for (; t->spare > 0; t->spare--)
        PF_TRY(put(t, t->lexer.delimiter, err));
    return SLUICE_OK;
}

/* At the end of a row. One that is not as long as the second keeps its delimiters, so that the reader reports it. */
static sluice_status drop_spare_delimiters(tidier *t, sluice_error *err)
{
    if (t->rows == 1 && t->filled)
        t->usual = t->delimiters + t->spare;
    if (t->rows > 1 && t->delimiters + t->spare != t->usual)
        return release_delimiters(t, err);
    t->spare = 0;
    return SLUICE_OK;
}

static sluice_status end_row(tidier *t, sluice_error *err)
{
    if (t->dialect->spare_delimiters)
        PF_TRY(drop_spare_delimiters(t, err));
    if (t->braces)
        PF_TRY(put(t, (uint8_t)t->dialect->quote, err));
    t->braces = 0;
    t->rows += t->filled;
    if (!t->filled && t->dialect->skip_blank_rows) {
        t->out.length = t->row;
    } else if (t->started) {
        t->wanted = t->wanted ? t->wanted : t->delimiters + 1;
        while (t->dialect->short_rows && t->delimiters + 1 < t->wanted)
            PF_TRY(put(t, t->lexer.delimiter, err));
    }
    PF_TRY(put(t, '\n', err));
    t->lines++;
    t->delimiters = t->blanks.length = 0;
    t->started = t->filled = t->dropping = t->gap = false;
    t->row = t->out.length;
    return t->out.length < PIECE ? SLUICE_OK : flush(t, err);
}

static sluice_status hold_blank(tidier *t, uint8_t byte, sluice_error *err)
{
    if (t->state == WK_LEX_RECORD_START || t->state == WK_LEX_FIELD_START)
        return SLUICE_OK;
    if (t->blanks.length < BLANKS_MAX)
        return pf_buffer_append(&t->blanks, &byte, 1, err);
    (void)pf_fail_private(err, SLUICE_RESOURCE_LIMIT, "a field has too many spaces to trim",
                          "%s: a field has more than %u consecutive spaces", t->flow->name, BLANKS_MAX);
    pf_hint(err, "remove them, or put quotes around the field");
    return SLUICE_RESOURCE_LIMIT;
}

/* Before a byte that is no blank. */
static sluice_status release_blanks(tidier *t, uint8_t next, sluice_error *err)
{
    for (size_t i = 0; next != t->lexer.delimiter && i < t->blanks.length; i++)
        PF_TRY(put(t, t->blanks.data[i], err));
    t->blanks.length = 0;
    return SLUICE_OK;
}

/* `is_padding`: the byte is a part of such a character beyond ASCII. */
static sluice_status rewrite(tidier *t, uint8_t byte, bool is_padding, sluice_error *err)
{
    const wk_dialect *d = t->dialect;
    bool blank = byte == ' ' || byte == '\t', after_cr = t->after_cr;

    if (t->braces && byte != '\r' && byte != '\n') {
        t->braces += (uint32_t)((byte == '{') - (byte == '}'));
        PF_TRY(put(t, byte, err));
        return byte == (uint8_t)d->quote || !t->braces ? put(t, (uint8_t)d->quote, err) : SLUICE_OK;
    }
    if (!t->braces && (wk_lex_is_open(t->state) || t->state == WK_LEX_ESCAPE_PLAIN))
        return put(t, byte, err);
    t->after_cr = byte == '\r';
    if (after_cr && byte != '\n' && !d->cr_lines && !t->dropping) /* the reader reports it */
        PF_TRY(put(t, '\r', err));
    if (byte == '\r' || byte == '\n')
        return (byte == '\r' ? d->cr_lines : !(d->cr_lines && after_cr)) ? end_row(t, err) : SLUICE_OK;
    t->dropping |= t->lines < d->skip_lines || (!t->started && d->comment && byte == (uint8_t)d->comment);
    if (t->dropping || (blank && d->whitespace)) {
        t->gap = t->started;
        return SLUICE_OK;
    }
    if (byte == ' ' && d->skip_initial_space && t->state == WK_LEX_FIELD_START)
        return SLUICE_OK;
    if (d->trim && (blank || is_padding) && byte != t->lexer.delimiter)
        return hold_blank(t, byte, err);
    if (t->blanks.length > 0)
        PF_TRY(release_blanks(t, byte, err));
    if (d->spare_delimiters && byte == t->lexer.delimiter && t->delimiters + 1 >= t->wanted) {
        t->spare++;
        t->started = true;
        return SLUICE_OK;
    }
    PF_TRY(release_delimiters(t, err));
    if (t->gap)
        PF_TRY(put(t, t->lexer.delimiter, err));
    if ((t->braces = t->gap && byte == '{' && !d->no_quote && !d->escape)) /* NetworkX: 1 2 {'weight': 4} */
        PF_TRY(put(t, (uint8_t)d->quote, err));
    t->gap = false;
    t->started = true;
    t->filled |= !blank && byte != t->lexer.delimiter;
    return put(t, byte, err);
}

static sluice_status release_character(tidier *t, sluice_error *err)
{
    const size_t length = t->character_length;
    const bool is_padding = wk_measure_padding(t->character, length) == length;

    t->character_length = 0;
    for (size_t i = 0; i < length; i++)
        PF_TRY(rewrite(t, t->character[i], is_padding, err));
    return SLUICE_OK;
}

/* A character may be divided between two pieces of the input, so its bytes wait until the next one begins. */
static sluice_status take_trimmed_byte(tidier *t, uint8_t byte, sluice_error *err)
{
    const bool continues = (byte & 0xC0) == 0x80;

    if (t->character_length > 0 && (!continues || t->character_length == sizeof t->character))
        PF_TRY(release_character(t, err));
    if (byte < 0x80)
        return rewrite(t, byte, false, err);
    t->character[t->character_length++] = byte;
    return SLUICE_OK;
}

static sluice_status rewrite_decoded(void *context, const void *decoded, size_t length, sluice_error *err)
{
    tidier *t = context;
    const uint8_t *bytes = decoded;
    const size_t start = t->has_text ? 0 : pf_utf8_mark_length(bytes, length);

    t->has_text = true;
    for (size_t i = start; i < length; i++)
        PF_TRY(t->dialect->trim ? take_trimmed_byte(t, bytes[i], err) : rewrite(t, bytes[i], false, err));
    return SLUICE_OK;
}

static sluice_status give(void *context, const void *bytes, size_t length, sluice_error *err)
{
    return pf_decode(&((tidier *)context)->decoder, bytes, length, err);
}

static sluice_status take(void *context, void *bytes, size_t length, size_t *ret_got, sluice_error *err)
{
    const wk_flow *flow = ((tidier *)context)->flow;
    return flow->take(flow->context, bytes, length, ret_got, err);
}

static sluice_status unpack_and_decode(tidier *t, wk_packing packing, sluice_error *err)
{
    PF_TRY(wk_unpack(packing, &(wk_flow){.context = t, .name = t->flow->name, .take = take, .give = give}, err));
    return pf_decode(&t->decoder, NULL, 0, err);
}

static sluice_status rewrite_rows(tidier *t, wk_packing packing, sluice_error *err)
{
    for (const char *at = t->dialect->columns; at; at = strchr(at + (*at != '\0'), ','))
        t->wanted++;
    wk_lexer_make(&t->lexer, t->dialect);
    t->decoder.context = t;
    t->decoder.give = rewrite_decoded;
    PF_TRY(pf_buffer_reserve(&t->out, 2 * PIECE, err));
    PF_TRY(unpack_and_decode(t, packing, err));
    PF_TRY(release_character(t, err));
    if (t->braces || (t->started && !wk_lex_is_open(t->state) && t->state != WK_LEX_ESCAPE_PLAIN))
        PF_TRY(end_row(t, err));
    if (!t->dialect->stated_rows || t->rows == t->dialect->stated_rows)
        return flush(t, err);
    (void)pf_fail_private(err, SLUICE_INPUT_SYNTAX, "an input has another number of rows than it states",
                          "%s:%u: this line states %llu entries, but %llu follow", t->flow->name,
                          t->dialect->skip_lines, (unsigned long long)t->dialect->stated_rows,
                          (unsigned long long)t->rows);
    pf_hint(err, "the file may be truncated; if it is complete, correct that line");
    return SLUICE_INPUT_SYNTAX;
}

sluice_status wk_tidy(wk_packing packing, wk_format format, const wk_dialect *dialect, const wk_flow *flow,
                      sluice_error *err)
{
    tidier t = {.flow = flow,
                .dialect = dialect,
                .decoder = {.path = flow->path ? flow->path : flow->name,
                            .encoding = dialect->encoding,
                            .accepts_utf8 = flow->is_sample || dialect->is_retry,
                            .context = flow->context,
                            .give = flow->give}};

    if (format == WK_FORMAT_ARROW)
        return wk_unpack(packing, flow, err);
    const sluice_status status =
        rewrites_rows(format, dialect) ? rewrite_rows(&t, packing, err) : unpack_and_decode(&t, packing, err);
    pf_decoder_close(&t.decoder);
    pf_buffer_free(&t.out);
    pf_buffer_free(&t.blanks);
    return status;
}
