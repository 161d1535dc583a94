/*
 * Compares the names of columns with lists of words, and derives valid names from the text of an input.
 */
#include "ops/input/formats/job.h"
#include "platform/files/path.h"
#include "worker/ingest/usual_names.h"
#include <strings.h>

#define VALID_NAME_MAX 200u /* bytes */

bool imp_strip_suffix(char *text, const char *words)
{
    const size_t length = strlen(text);
    size_t longest = 0;

    for (size_t size; *words; words += size + (words[size] == ' ')) {
        for (size = 0; words[size] && words[size] != ' ';)
            size++;
        if (size <= longest || size >= length || (text[length - 1] ^ words[size - 1]) & ~32) /* but for the case */
            continue;
        if (strncasecmp(text + length - size, words, size) == 0)
            longest = size;
    }
    text[length - longest] = '\0';
    return longest > 0;
}

bool imp_has_word(const wk_heading *heading, const char *words)
{
    return heading->typed && wk_is_one_of(heading->word.text, heading->word.length, words);
}

bool imp_equals(wk_name name, const char *text)
{
    return strlen(text) == name.length && (name.length == 0 || memcmp(name.text, text, name.length) == 0);
}

wk_heading imp_split_heading(const imp_column *column, const char *text)
{
    return column->plain ? (wk_heading){.name = {text, strlen(text)}} : wk_heading_split(text, strlen(text));
}

wk_heading imp_heading_of(const imp_table *table, uint32_t column)
{
    const char *text = table->columns[column].heading, *dot = strchr(text, '.');
    if (table->envelope && dot && wk_is_one_of(text, (size_t)(dot - text), IMP_ENVELOPES))
        text = dot + 1;
    return imp_split_heading(&table->columns[column], text);
}

/* Returns its length. */
static size_t make_valid(wk_name text, char name[VALID_NAME_MAX])
{
    size_t length = 0;
    bool utf8 = st_utf8_is_valid(text.text, text.length);

    for (size_t i = 0; i < text.length && length < VALID_NAME_MAX; i++) {
        uint8_t c = (uint8_t)text.text[i];
        bool bad = c < ' ' || c == 0x7F || strchr("/\\=:", c) || (c > 0x7F && !utf8);
        if (length > 0 || !(bad || strchr(" _.~@", c)))
            name[length++] = (char)(bad ? '_' : c);
    }
    while (length > 0 && (name[length - 1] == ' ' || !st_utf8_is_valid(name, length)))
        length--;
    return length;
}

const char *imp_valid_name(imp_job *job, wk_name text)
{
    char name[VALID_NAME_MAX];
    const size_t length = make_valid(text, name);

    return imp_format(job, "%.*s", (int)length, name);
}

typedef enum likeness { UNLIKE, LOOSELY_EQUAL, EQUAL } likeness;

static likeness compare_heading(const imp_table *table, uint32_t column, const char *name)
{
    char text[VALID_NAME_MAX];
    const wk_name heading = imp_heading_of(table, column).name, valid = {text, make_valid(heading, text)};

    if (imp_equals(valid, name) || strcmp(table->columns[column].name, name) == 0)
        return EQUAL;
    return valid.length > 0 && (wk_is_loosely(&heading, name) || wk_is_loosely(&valid, name)) ? LOOSELY_EQUAL : UNLIKE;
}

bool imp_column_resembles(const imp_table *table, uint32_t column, const char *name)
{
    return compare_heading(table, column, name) != UNLIKE;
}

uint32_t imp_match_column(const imp_table *table, const char *name)
{
    uint32_t found = IMP_NONE, count = 0;

    for (uint32_t i = 0; i < table->count; i++) {
        const likeness like = compare_heading(table, i, name);
        if (like == EQUAL)
            return i;
        if (like == LOOSELY_EQUAL) {
            found = i;
            count++;
        }
    }
    return count == 1 ? found : IMP_NONE;
}

void imp_match_endpoints(const imp_table *table, const char *const names[2], uint32_t ret_ends[2])
{
    uint32_t found = 0;

    for (int end = 0; end < 2; end++)
        ret_ends[end] = strcmp(names[0], names[1]) == 0 ? IMP_NONE : imp_match_column(table, names[end]);
    for (uint32_t i = 0; strcmp(names[0], names[1]) == 0 && i < table->count && found < 2; i++)
        if (imp_column_resembles(table, i, names[0]))
            ret_ends[found++] = i;
}

bool imp_has_endpoints(const imp_table *table, const char *const names[2])
{
    uint32_t ends[2];

    imp_match_endpoints(table, names, ends);
    return ends[0] != IMP_NONE && ends[1] != IMP_NONE;
}

/* As Spark, Dask, Hive, DuckDB, polars and pyarrow name the parts of a table, whose name is then its directory's. */
static bool is_part_name(const char *name)
{
    size_t code = strspn(name, "0123456789abcdef-_");
    bool numbered = strncmp(name, "data_", 5) == 0 || strncmp(name, "part.", 5) == 0 || strncmp(name, "part_", 5) == 0;

    return strncmp(name, "part-", 5) == 0 || strchr(name, '=') || (numbered && strspn(name + 5, "0123456789")) ||
           (code >= 32 && name[code] == '.') ||
           (name[0] >= '0' && name[0] <= '9' && strcasecmp(name + code, ".parquet") == 0) ||
           strncmp(name, "00000", 5) == 0;
}

const char *imp_file_stem(imp_job *job, const char *path)
{
    const char *name = pf_path_name(path);
    char stem[IMP_NAME_BYTES];

    if (name > path + 1 && is_part_name(name)) {
        const char *directory = imp_file_stem(job, imp_format(job, "%.*s", (int)(name - path - 1), path));
        if (directory[0])
            return directory;
    }
    (void)snprintf(stem, sizeof stem, "%s", name);
    while (imp_strip_suffix(stem, ".gz .zst .csv .tsv .psv .tab .txt .dat .json .jsonl .ndjson .arrow .arrows .feather "
                                  ".parquet .snappy .graphml .gexf .gml .net .xml .mtx .data .sif"))
        ;
    for (char *at = stem; (at = strpbrk(at, "-. "));)
        *at = '_';
    for (char *last; (last = strrchr(stem, '_')); *last = '\0') {
        size_t letters = strcspn(last + 1, "0123456789");
        if (last[1 + letters + strspn(last + 1 + letters, "0123456789")] ||
            (letters && !wk_is_one_of(last + 1, letters, last[1 + letters] ? "part" : "header")))
            break;
    }
    return imp_valid_name(job, (wk_name){stem, strlen(stem)});
}
