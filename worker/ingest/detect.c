/*
 * Detects the compression and format of a file, and the encoding, line ends, delimiter and preamble of text (tidy.h),
 * from its first 64 KiB.
 */
#include "platform/bytes.h"
#include "platform/files/decode.h"
#include "worker/ingest/foreign.h"
#include "worker/ingest/tidy.h"
#include "worker/ingest/usual_names.h"
#include <stdlib.h>
#include <string.h>

#define HEAD      65536u
#define ROWS      64u /* that vote on the number of fields */
#define TITLE_MAX 10u /* rows above a header */

typedef struct sample {
    const wk_source *source;
    uint64_t taken;
    size_t length;
    char *start; /* in `text`, after a byte order mark */
    char text[HEAD + 1];
} sample;

static sluice_status take(void *context, void *bytes, size_t length, size_t *ret_got, sluice_error *err)
{
    sample *s = context;
    PF_TRY(s->source->read(s->source->context, s->taken, bytes, length < HEAD ? length : HEAD, ret_got, err));
    s->taken += *ret_got;
    return SLUICE_OK;
}

static sluice_status give(void *context, const void *bytes, size_t length, sluice_error *err)
{
    sample *s = context;
    (void)err;
    length = length < HEAD - s->length ? length : HEAD - s->length;
    memcpy(s->text + s->length, bytes, length);
    s->length += length;
    return s->length == HEAD ? SLUICE_CANCELLED : SLUICE_OK;
}

/* Damage is reported later, in order, by the pass that reads the whole file. */
static sluice_status read_head(sample *s, const char *name, wk_packing packing, const char *encoding, sluice_error *err)
{
    const wk_flow flow = {.context = s, .name = name, .take = take, .give = give, .is_sample = true};
    sluice_error error = {0};
    sluice_status status;

    s->taken = s->length = 0;
    if (encoding)
        status = wk_tidy(packing, WK_FORMAT_CSV, &(wk_dialect){.encoding = encoding}, &flow, &error);
    else if (packing != WK_PACKING_NONE)
        status = wk_unpack(packing, &flow, &error);
    else
        status = take(s, s->text, HEAD, &s->length, &error);
    s->text[s->length] = '\0';
    s->start = s->text + pf_utf8_mark_length(s->text, s->length);
    if (status == SLUICE_OK || status == SLUICE_CANCELLED || status == SLUICE_INPUT_SYNTAX ||
        status == SLUICE_UNSUPPORTED_FORMAT)
        return SLUICE_OK;
    if (err)
        *err = error;
    return status;
}

typedef struct row {
    const char *next;
    uint32_t fields, filled, numbers; /* numbers: fields that start like one */
    uint32_t used;                    /* fields up to the last filled one */
    uint32_t spaced, tight;           /* values after a delimiter and a space; unquoted ones without the space */
} row;

/* The delimiter ' ' stands for any run of spaces and tabs. */
static row read_row(const char *at, const wk_dialect *d, char delimiter)
{
    row r = {.fields = *at != '\n' && *at != '\r'};
    bool quoted = false, opened = false, empty = true;
    const char *start = at;

    for (; *at && (quoted || *at != '\n'); at++) {
        bool blank = *at == ' ' || *at == '\t' || *at == '\r';
        if (!quoted && (delimiter == ' ' ? blank : *at == delimiter)) {
            r.fields++;
            empty = true;
        } else if (!blank) {
            opened = empty ? *at == d->quote && !d->no_quote : opened;
            quoted ^= opened && *at == d->quote;
            r.filled += empty;
            r.used = r.fields;
            r.spaced += empty && r.fields > 1 && at[-1] != delimiter;
            r.tight += empty && !opened && at > start && at[-1] == delimiter;
            if (empty && delimiter == ' ' && *at == '{' && at > start) /* one value, as in tidy.c */
                for (int depth = 1; depth > 0 && at[1] && at[1] != '\n'; at++)
                    depth += (at[1] == '{') - (at[1] == '}');
            r.numbers += empty && (*at == '-' || (*at >= '0' && *at <= '9'));
            empty = false;
            at += *at == d->escape && at[1];
            while (!opened && at[1] > ' ' && at[1] != delimiter && at[1] != d->escape) /* these change nothing */
                at++;
        }
    }
    if (delimiter == ' ')
        r.fields = r.used = r.filled;
    r.next = at + (*at != '\0');
    return r;
}

static bool may_start_blank_row(char byte, char delimiter)
{
    return byte == delimiter || byte == ' ' || byte == '\t' || byte == '\r';
}

/* As read_row, but only `next`, `fields` and whether any is filled. A load of many small files reads a third of its rows
 * here, before it has workers, so a row without quotes and escapes is counted by words. */
static row count_fields(const char *at, const wk_dialect *d, char delimiter)
{
    const uint64_t ones = UINT64_MAX / 255, low_bits = ones * 0x7F;
    const char *end = strchr(at, '\n');

    if (!end || end == at || delimiter == ' ' || d->escape || may_start_blank_row(*at, delimiter) ||
        memchr(at, d->quote, (size_t)(end - at)))
        return read_row(at, d, delimiter);
    row r = {.next = end + 1, .fields = 1, .filled = 1};
    for (; end - at >= 8; at += 8) {
        const uint64_t word = pf_get_u64((const uint8_t *)at) ^ ones * (uint8_t)delimiter;
        const uint64_t zeros = ~(((word & low_bits) + low_bits) | word) >> 7 & ones; /* 1 in each byte that is 0 */
        r.fields += (uint32_t)(zeros * ones >> 56);
    }
    for (; at < end; at++)
        r.fields += *at == delimiter;
    return r;
}

static const char *next_line(const char *at)
{
    const char *end = strchr(at, '\n');
    return end ? end + 1 : at + strlen(at);
}

typedef struct reading { /* of the sample under one delimiter */
    const char *start;   /* of the header or first row */
    row first;
    uint32_t agreeing; /* rows with as many fields; 0: this is not the delimiter */
} reading;

/* Does one of the first row's fields have a usual name of a column? */
static bool has_usual_name(const char *at, const wk_dialect *d, char delimiter)
{
    const char marks[] = {delimiter, d->quote, '\r', '\n', '\0'};

    for (size_t length; *at && *at != '\n'; at += length + (length == 0)) {
        length = strcspn(at, marks);
        if (wk_is_usual_name(at, length))
            return true;
    }
    return false;
}

/* Has the row at `text` the columns of the first row, apart from empty fields at the end of either? */
static bool differs_by_spare_delimiters(const char *text, row first, const wk_dialect *d, char delimiter)
{
    const row r = read_row(text, d, delimiter);
    return first.used > 1 && r.fields != first.fields && r.fields >= first.used && r.used <= first.used;
}

/* A title has one value, or fewer than the header and a blank row below. The header under it has no number. Directly above rows
 * without numbers, a lone value may be the header of one column, so it is a title only if the usual names are below it. Unless the
 * rows must be `counted`, the vote on the first row ends with a majority. */
static reading try_delimiter(const char *text, const wk_dialect *d, char delimiter, bool counted)
{
    const char *top = text;
    reading best = {0};
    uint32_t widest = 0;
    bool after_blank = false;

    for (uint32_t skipped = 0; *text && skipped <= TITLE_MAX; skipped++) {
        reading here = {text, read_row(text, d, delimiter), 0};
        uint32_t rows = 0, numbers = 0;
        for (row r = {.next = text}; *r.next && rows < ROWS; rows += r.filled > 0) {
            const char *start = r.next;
            if (!counted && !widest && here.agreeing * 2 > ROWS)
                break;
            r = (widest ? read_row : count_fields)(start, d, delimiter); /* numbers count only below a title */
            numbers += r.numbers;
            const bool is_short = d->short_rows && r.fields > 1 && r.fields < here.first.fields;
            here.agreeing += r.filled && (r.fields == here.first.fields || is_short ||
                                          differs_by_spare_delimiters(start, here.first, d, delimiter));
        }
        const bool may_be_header =
            !d->no_header && delimiter != ' ' && !here.first.numbers && here.first.filled > widest && rows > 1;
        const bool is_below_lone_value =
            widest == 1 &&
            (numbers >= rows - 1 || (has_usual_name(text, d, delimiter) && !has_usual_name(top, d, delimiter)));
        const bool below_title = may_be_header && (after_blank || is_below_lone_value);
        if (here.first.fields > 1 && here.first.filled && here.agreeing * 2 > rows && (!widest || below_title)) {
            best = here;
            if (here.first.filled > 1 || here.first.numbers || *text == delimiter)
                break;
        }
        after_blank = !here.first.filled;
        widest = here.first.filled > widest ? here.first.filled : widest;
        text = here.first.next;
    }
    return best;
}

static uint32_t count_lines(const char *from, const char *to)
{
    uint32_t lines = 0;
    for (; from < to; from = next_line(from))
        lines++;
    return lines;
}

static sluice_status refuse_bipartite(const char *name, uint32_t line, uint32_t preamble, const char *cause,
                                      sluice_error *err)
{
    (void)pf_fail_private(err, SLUICE_INPUT_SYNTAX, "an edge list joins two kinds of nodes",
                          "%s:%u: %s, so the same number in its two columns means different nodes", name, line, cause);
    pf_hint(err, "add: --skip-lines %u --endpoints TYPE=Row,Column", preamble);
    return SLUICE_INPUT_SYNTAX;
}

/* Its first line after the comments is the matrix's size. */
static sluice_status matrix_market(const char *text, const char *size, const char *name, wk_dialect *d,
                                   sluice_error *err)
{
    static const char *const columns[] = {"from,to", "from,to,value", "from,to,real,imaginary"};
    const char *coordinate = strcasestr(text, " coordinate ");
    uint32_t lines = count_lines(text, size) + 1, fields = read_row(next_line(size), d, ' ').fields;
    char *end;
    unsigned long long rows = strtoull(size, &end, 10), width = strtoull(end, &end, 10);

    if (!coordinate || coordinate > next_line(text))
        return pf_fail_private(err, SLUICE_UNSUPPORTED_FORMAT, "a matrix is not in coordinate format",
                               "%s:1: only the coordinate format of Matrix Market lists edges", name);
    if (d->infers && !d->skip_lines && rows != width)
        return refuse_bipartite(name, lines, lines, "the matrix is not square", err);
    d->stated_rows = strtoull(end, NULL, 10);
    d->matrix_size[0] = rows < UINT32_MAX ? (uint32_t)rows : UINT32_MAX;
    d->matrix_size[1] = width < UINT32_MAX ? (uint32_t)width : UINT32_MAX;
    d->skip_lines = lines;
    d->whitespace = d->no_header = true;
    d->delimiter = ' ';
    d->columns = d->columns ? d->columns : columns[fields == 3 || fields == 4 ? fields - 2 : 0];
    return SLUICE_OK;
}

/* Does the first row have tabs, and each of them next to a comma, a semicolon, a pipe or an end of the line? */
static bool is_padded_with_tabs(const char *text)
{
    const char *end = text + strcspn(text, "\r\n");

    for (const char *at = text; at < end; at++) {
        const size_t blanks = strspn(at, " \t");
        const bool is_inside = at > text && !strchr(",;|", at[-1]) && !strchr(",;|\r\n", at[blanks]);
        if (is_inside && memchr(at, '\t', blanks))
            return false;
        at += blanks;
    }
    return text + strcspn(text, ",;|") < end && memchr(text, '\t', (size_t)(end - text));
}

/* The extension's delimiter wins if it splits the first row as well as any other. */
static sluice_status choose_delimiter(const char *text, const char *name, wk_dialect *d, reading *best,
                                      sluice_error *err)
{
    char usual = d->delimiter, rival = 0;
    row first = read_row(text, d, usual);
    const bool has_values = first.numbers || (d->no_header && !first.tight); /* such as 1,5 or Doe, Jane */
    const bool expected = first.fields > 1 && !d->any_extension && (!d->infers || !has_values);

    *best = try_delimiter(text, d, usual, !expected);
    if (d->infers && !d->delimiter_given && usual == ',' && best->agreeing && !first.tight && !first.numbers) {
        const char *other = text + strcspn(text, ";|\t\n"); /* Doe, Jane;Roe, Richard */
        if (other + 1 < first.next && *other != '\n' && other[1] != ' ' && memchr(text, ',', (size_t)(other - text)) &&
            memchr(other, ',', (size_t)(first.next - other)) &&
            try_delimiter(text, d, *other, true).agreeing >= try_delimiter(text, d, usual, true).agreeing)
            d->rival = *other;
    }
    if (d->delimiter_given || d->rival || (expected && best->agreeing))
        return SLUICE_OK;
    const char *data = strstr(text, " {");
    if (d->infers && data && data < text + strcspn(text, "\t;|,\n") && read_row(text, d, ' ').fields == 3) {
        d->delimiter = ' '; /* NetworkX: the commas are inside its braces */
        d->whitespace = true;
        *best = try_delimiter(text, d, ' ', true);
        return SLUICE_OK;
    }
    for (const char *c = d->trim && is_padded_with_tabs(text) ? ";|," : "\t;|,"; *c; c++) {
        reading other = try_delimiter(text, d, *c, true);
        if (*c == usual || !other.agreeing || other.agreeing < best->agreeing ||
            (first.fields > other.first.fields && !first.numbers))
            continue;
        rival = other.agreeing == best->agreeing && other.first.fields >= best->first.fields && *c != '\t' &&
                        d->delimiter != '\t'
                    ? *c
                    : 0;
        if (other.agreeing > best->agreeing || *c == '\t') {
            *best = other;
            d->delimiter = *c;
        }
    }
    reading spaced = try_delimiter(text, d, ' ', true);
    if (!best->agreeing && first.fields < 2 && spaced.agreeing && (d->any_extension || spaced.first.numbers > 1)) {
        *best = spaced;
        d->whitespace = true;
        d->delimiter = ' ';
    }
    d->rival = rival;
    if (!rival || d->infers)
        return SLUICE_OK;
    (void)pf_fail_private(err, SLUICE_INPUT_SYNTAX, "the delimiter is ambiguous",
                          "%s:1: the delimiter may be '%c' or '%c'", name, d->delimiter, rival);
    pf_hint(err, "choose one, for example: --delimiter '%c'", rival);
    return SLUICE_INPUT_SYNTAX;
}

static bool has_blank_row(const char *text, const wk_dialect *d)
{
    const char *line = text;

    while (*line && !may_start_blank_row(*line, d->delimiter))
        line = next_line(line);
    for (row r = {.next = text}; *line && *r.next;) {
        r = read_row(r.next, d, d->delimiter);
        if (r.fields && !r.filled)
            return true;
    }
    return false;
}

/* Do the rows end with more or fewer delimiters than the first? All must do so alike, since a single long row has rather a value
 * that lacks its quotes. The last one may be unfinished. */
static bool has_spare_delimiters(const reading *table, const wk_dialect *d)
{
    uint32_t fields = 0, rows = 0;

    for (const char *at = table->first.next; *at;) {
        const row r = read_row(at, d, d->delimiter);
        const bool is_alike =
            differs_by_spare_delimiters(at, table->first, d, d->delimiter) && (!fields || r.fields == fields);
        if (r.filled && !is_alike)
            return rows > 1 && r.next[-1] != '\n' && !*r.next;
        if (r.filled)
            fields = r.fields;
        rows += r.filled > 0;
        at = r.next;
    }
    return rows > 0;
}

/* "id, name": a space follows each delimiter of the first row, and most others. Quotes may stand in for it. */
static bool has_initial_spaces(const char *text, const wk_dialect *d)
{
    row r = read_row(text, d, d->delimiter);

    if (d->delimiter_given || d->whitespace || r.filled < 2 || r.tight || !r.spaced)
        return false;
    uint32_t spaced = 0, tight = 0;
    while (*r.next) {
        r = read_row(r.next, d, d->delimiter);
        spaced += r.spaced;
        tight += r.tight;
    }
    return tight * 3 <= spaced;
}

/* Rows of two values, some with a number as a third: NetworkX omits a missing weight. An unfinished row proves nothing. */
static bool has_optional_weights(const char *text, const wk_dialect *d, char delimiter)
{
    const row first = read_row(text, d, delimiter);
    bool differs = false;

    for (row r = first;; r = read_row(r.next, d, delimiter)) {
        if (r.next == text || r.next[-1] != '\n')
            return differs || (first.fields == 2 && r.fields == 3 && r.numbers == first.numbers + 1);
        if (r.filled && (r.fields < 2 || r.fields > 3 || r.fields - r.numbers != first.fields - first.numbers ||
                         r.fields - r.numbers == 1))
            return false;
        differs |= r.filled && r.fields != first.fields;
        if (!*r.next)
            return differs;
    }
}

/* 'id','name': the first row is several fields, each in single quotes. */
static bool has_single_quotes(const char *text, const wk_dialect *d)
{
    const char *padding = d->trim ? " " : "";

    for (uint32_t fields = 1; *(text += strspn(text, padding)) == '\''; fields++) {
        text += 1 + strcspn(text + 1, "'\n");
        if (*text++ != '\'')
            return false;
        text += strspn(text, padding);
        if (!*text || !strchr(",;|\t", *text))
            return fields > 1 && strchr("\r\n", *text);
        text++;
    }
    return false;
}

bool wk_has_cr_lines(const char *text, size_t length, char quote)
{
    bool is_quoted = false;

    for (size_t i = 0; i + 1 < length; i++) {
        if (text[i] == quote && (is_quoted || i == 0 || text[i - 1] == quote || strchr(",;|\t", text[i - 1])))
            is_quoted = !is_quoted;
        else if (!is_quoted && (text[i] == '\r' || text[i] == '\n'))
            return text[i] == '\r' && text[i + 1] != '\n';
    }
    return false;
}

static sluice_status detect_rows(sample *s, const char *name, bool seekable, wk_dialect *d, sluice_error *err)
{
    char *text = s->start;
    const char *top = text;
    reading best;

    if (d->encoding) /* again, now that it is decoded */
        PF_TRY(wk_detect_foreign(name, text, d, err));
    if (wk_is_graph_format(d->format))
        return SLUICE_OK;
    d->cr_lines = !d->escape && wk_has_cr_lines(text, strlen(text), d->no_quote ? '\0' : d->quote);
    for (char *at = text; d->cr_lines && (at = strchr(at, '\r')); at++)
        if (at[1] != '\n')
            *at = '\n';
    bool matrix = strncmp(text + strspn(text, "%"), "MatrixMarket ", 13) == 0 && *text == '%';
    if ((d->no_header || d->header_first_only) && !d->infers && !matrix) /* any line may be a value */
        return SLUICE_OK;
    for (uint32_t i = 0; i < d->skip_lines && *top && !matrix; i++)
        top = next_line(top);
    if (strncmp(top, "sep=", 4) == 0 && strcspn(top, "\r\n") == 5 && strchr(",;|\t", top[4])) { /* Excel */
        d->delimiter = d->delimiter_given ? d->delimiter : top[4];
        d->delimiter_given = true;
        d->skip_lines++;
        top = next_line(top);
    }
    top += strspn(top, "\r\n");
    const char *body = top, mark = d->comment ? d->comment : *top == '#' || *top == '%' ? *top : '\n';
    while (*body == mark || *body == '\n' || *body == '\r')
        body = next_line(body);
    if (matrix)
        return matrix_market(text, body, name, d, err);
    if (d->infers && !d->skip_lines && strncmp(top, "% bip ", 6) == 0) /* KONECT */
        return refuse_bipartite(name, 1, count_lines(text, body), "the graph is bipartite", err);
    if (!d->quote_given && !d->no_quote && !d->no_header && d->delimiter != '\'' && has_single_quotes(body, d))
        d->quote = '\'';
    const char blank = strchr(body, '\t') ? '\t' : ' ';
    best = (reading){body, read_row(body, d, blank), 1};
    if (d->infers && !d->delimiter_given && (d->any_extension || best.first.numbers > 1) && !strpbrk(body, ",;|") &&
        has_optional_weights(best.first.fields == 3 && !best.first.numbers ? best.first.next : body, d, blank)) {
        d->delimiter = blank;
        d->whitespace = blank == ' ';
        if ((best.first.numbers || d->no_header) && !d->columns && !d->header_first_only &&
            !(d->short_rows && best.first.fields == 3)) {
            d->no_header = d->short_rows = true;
            d->columns = "column1,column2,column3";
        }
    } else {
        PF_TRY(choose_delimiter(*body ? body : top, name, d, &best, err));
    }
    if (!best.agreeing)
        return SLUICE_OK;
    d->skip_blank_rows |=
        has_blank_row(d->skip_lines ? body : best.start, d); /* also between a stated title and its table */
    /* A first line that is as wide as the table is its header or a row, like "#id,name", unless it reads as prose. */
    bool prose = top[1] == ' ' && (d->whitespace || count_lines(top, body) > 1 || (d->infers && !best.first.numbers));
    if (!d->skip_lines && *body &&
        (body == top || prose || read_row(top, d, d->delimiter).fields != best.first.fields) && best.start > top)
        d->skip_lines = count_lines(text, best.start);
    d->spare_delimiters = !d->short_rows && has_spare_delimiters(&best, d);
    d->skip_initial_space |= has_initial_spaces(best.start, d);
    if (!seekable || s->length < HEAD || s->source->size < HEAD)
        return SLUICE_OK;
    PF_TRY(wk_source_read(s->source, s->source->size - 4096, s->text + HEAD - 4096, 4096, err));
    d->skip_blank_rows |= has_blank_row(next_line(s->text + HEAD - 4096), d);
    return SLUICE_OK;
}

/* ---- content that is not what its name suggests ---- */

#define HAS_MAGIC(s, offset, magic)                                                                                    \
    ((s)->length >= (offset) + sizeof magic - 1 && memcmp((s)->text + (offset), magic, sizeof magic - 1) == 0)

/* An object with a member, or an array of objects. No CSV header starts like that. */
static bool starts_like_json(const char *text)
{
    text += strspn(text, "[ \t\r\n");
    if (*text != '{')
        return false;
    text += 1 + strspn(text + 1, " \t\r\n");
    const char *close = *text == '"' ? strchr(text + 1, '"') : NULL;
    return close && close[1 + strspn(close + 1, " ")] == ':';
}

static sluice_status refuse_archive(const char *name, const char *kind, const char *alternative, sluice_error *err)
{
    (void)pf_fail_private(err, SLUICE_INPUT_SYNTAX, "an input is an archive", "%s:1: this file is %s", name, kind);
    pf_hint(err, "unpack it first%s; only gzip and zstd are read directly", alternative);
    return SLUICE_INPUT_SYNTAX;
}

/* The converters that the hints name do not read compressed files. */
static sluice_status detect_foreign(const sample *s, const char *name, wk_packing packing, wk_dialect *d,
                                    sluice_error *err)
{
    const sluice_status status = wk_detect_foreign(name, s->start, d, err);

    if (status == SLUICE_UNSUPPORTED_FORMAT && packing != WK_PACKING_NONE && err) {
        char hint[sizeof err->hint];
        memcpy(hint, err->hint, sizeof hint);
        pf_hint(err, "unpack it with %s, then %s", packing == WK_PACKING_GZIP ? "gunzip" : "unzstd", hint);
    }
    return status;
}

/* Reads the head, and corrects the packing and the encoding by its first bytes. The head is decoded if it has a byte order
 * mark. A plan's encoding stays, since the decoder heeds the mark too. */
static sluice_status take_sample(sample *s, const char *name, bool planned, wk_packing *packing, wk_dialect *d,
                                 sluice_error *err)
{
    PF_TRY(read_head(s, name, *packing, NULL, err));
    if (*packing == WK_PACKING_NONE && (HAS_MAGIC(s, 0, "\x1F\x8B\x08") || HAS_MAGIC(s, 0, "\x28\xB5\x2F\xFD"))) {
        *packing = s->text[0] == 0x1F ? WK_PACKING_GZIP : WK_PACKING_ZSTD;
        PF_TRY(read_head(s, name, *packing, NULL, err));
    }
    if (!planned || !d->encoding)
        d->encoding = pf_choose_encoding(s->text, s->length, d->encoding);
    if (pf_choose_encoding(s->text, s->length, NULL))
        PF_TRY(read_head(s, name, *packing, d->encoding, err));
    return SLUICE_OK;
}

/* Each signature has a byte that text lacks. */
static sluice_status identify(const sample *s, const char *name, wk_packing packing, wk_format *format, wk_dialect *d,
                              sluice_error *err)
{
    PF_TRY(detect_foreign(s, name, packing, d, err));
    if (HAS_MAGIC(s, 0, "PK\3\4"))
        return refuse_archive(name, "a zip archive or a spreadsheet", ", or save the sheet as CSV", err);
    if (HAS_MAGIC(s, 257, "ustar") && !s->text[99])
        return refuse_archive(name, "a tar archive", "", err);
    if (HAS_MAGIC(s, 0, "\3757zXZ"))
        return refuse_archive(name, "compressed with xz", ", or pipe it through xzcat and give - as the input", err);
    if (HAS_MAGIC(s, 0, "BZh") && HAS_MAGIC(s, 4, "1AY&SY"))
        return refuse_archive(name, "compressed with bzip2", ", or pipe it through bzcat and give - as the input", err);
    if (!d->format_assumed)
        return SLUICE_OK;
    if (HAS_MAGIC(s, 0, "PAR1\x15") || HAS_MAGIC(s, 0, "ARROW1\0") || HAS_MAGIC(s, 0, "\xFF\xFF\xFF\xFF")) {
        *format = WK_FORMAT_ARROW;
        d->format = s->text[0] == 'P' ? "parquet" : "arrow";
    } else if (!d->no_header && !d->delimiter_given && starts_like_json(s->start)) {
        *format = WK_FORMAT_JSONL;
        d->format = "json";
    }
    wk_dialect_limit(d, *format);
    return SLUICE_OK;
}

static sluice_status discard(void *context, const void *bytes, size_t length, sluice_error *err)
{
    (void)context, (void)bytes, (void)length, (void)err;
    return SLUICE_OK;
}

/* Did the first attempt of this retry read the file as UTF-8, in spite of its encoding? Release 0.6.0 did so under one name
 * of one encoding, if the head had three bytes beyond ASCII or the byte 0xC3. Later releases commit no file that the decoder
 * refuses. Leaves the sample's text as it is. */
static bool was_read_as_utf8(sample *s, const char *name, wk_packing packing, const char *encoding)
{
    const wk_flow flow = {.context = s, .name = name, .take = take, .give = discard};
    size_t length = s->length, beyond_ascii = 0;

    if (!encoding || strcmp(encoding, "windows-1252") != 0)
        return false;
    while (s->length == HEAD && length > 0 && (uint8_t)s->text[length - 1] > 0x7F) /* perhaps a truncated character */
        length--;
    for (size_t i = 0; i < length; i++)
        beyond_ascii += (uint8_t)s->text[i] > 0x7F;
    if (beyond_ascii < 3 && !memchr(s->text, 0xC3, length))
        return false;
    s->taken = 0;
    return wk_tidy(packing, WK_FORMAT_CSV, &(wk_dialect){.encoding = encoding}, &flow, NULL) == SLUICE_INPUT_SYNTAX;
}

/* Completes the dialect of a text. A stated encoding has not been applied to the sample yet. */
static sluice_status detect_text(sample *s, const char *name, wk_packing packing, wk_format format, wk_dialect *d,
                                 sluice_error *err)
{
    if (d->is_retry && was_read_as_utf8(s, name, packing, d->encoding))
        d->encoding = NULL; /* the stored digest is that of the bytes that were parsed */
    if (d->encoding)
        PF_TRY(read_head(s, name, packing, d->encoding, err));
    if (format != WK_FORMAT_CSV)
        return SLUICE_OK;
    return detect_rows(s, name, packing == WK_PACKING_NONE && !d->encoding, d, err);
}

sluice_status wk_detect(const wk_source *packed, const char *name, bool planned, wk_packing *packing, wk_format *format,
                        wk_dialect *dialect, sluice_error *err)
{
    sample *s = malloc(sizeof *s);
    if (!s)
        return pf_fail_memory(err);
    s->source = packed;
    sluice_status status = take_sample(s, name, planned, packing, dialect, err);
    if (status == SLUICE_OK)
        status = identify(s, name, *packing, format, dialect, err);
    if (status == SLUICE_OK && !planned && *format != WK_FORMAT_ARROW)
        status = detect_text(s, name, *packing, *format, dialect, err);
    free(s);
    return status;
}
