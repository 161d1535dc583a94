/*
 * Parsing the command line (see cli/options.h).
 */
#include "cli/options.h"
#include "platform/check.h"
#include "store/schema/nearest.h"
#include <string.h>

#define WORD_MAX 64u /* longer words are near to nothing */

const op_field cli_common_options[CLI_COMMON_OPTIONS] = {
    {"json", 0, OP_FLAG, NULL, "output JSON", 0},
    {"help", 'h', OP_FLAG, NULL, "show how to use the command", 0},
};
#define COMMON_JSON 0u

size_t cli_choice(const char *choices, uint32_t which, const char **ret_word)
{
    for (*ret_word = choices; which > 0; which--) {
        *ret_word += strcspn(*ret_word, "| ");
        if (**ret_word != '|')
            return 0;
        (*ret_word)++;
    }
    return strcspn(*ret_word, "| ");
}

/* Option `which` of a command's own and, behind them, the common ones. */
static const op_field *option_at(const op_field *options, uint32_t count, uint32_t which)
{
    return which < count ? &options[which] : &cli_common_options[which - count];
}

static void hint_at_nearest(const op_field *options, uint32_t count, const char *word, size_t length, sluice_error *err)
{
    char name[WORD_MAX + 1];
    st_nearest nearest;
    if (length > WORD_MAX)
        return;
    memcpy(name, word, length);
    name[length] = '\0';
    st_nearest_begin(&nearest, name);
    for (uint32_t i = 0; i < count + CLI_COMMON_OPTIONS; i++) {
        const op_field *option = option_at(options, count, i);
        if (option->name)
            st_nearest_offer(&nearest, option->name);
    }
    if (nearest.best)
        pf_hint(err, "did you mean --%s?", nearest.best);
}

typedef struct word_parser {
    const op_field *options;
    uint32_t option_count;
    char *const *words;
    uint32_t count;
    uint32_t at; /* the word after the current one */
    cli_arguments *arguments;
} word_parser;

static sluice_status take_option(word_parser *parser, uint32_t which, const char *inline_value, sluice_error *err)
{
    const op_field *option = option_at(parser->options, parser->option_count, which);
    const char *shown = option->name;
    if (which >= parser->option_count) {
        if (inline_value)
            return pf_fail(err, SLUICE_USAGE, "--%s takes no value", shown);
        if (which - parser->option_count == COMMON_JSON)
            parser->arguments->json = true;
        else
            parser->arguments->help = true;
        return SLUICE_OK;
    }
    op_value *value = &parser->arguments->values[which];
    if (value->given && option->kind != OP_LIST)
        return pf_fail(err, SLUICE_USAGE, "--%s is given twice", shown);
    value->given = true;
    if (option->kind == OP_FLAG)
        return inline_value ? pf_fail(err, SLUICE_USAGE, "--%s takes no value", shown) : SLUICE_OK;
    if (!inline_value) {
        /* After an unset variable, an id of any text would swallow the next flag, such as --dry-run. */
        if (parser->at == parser->count ||
            (option->traits & OP_DERIVED && strncmp(parser->words[parser->at], "--", 2) == 0))
            return pf_fail(err, SLUICE_USAGE, "--%s requires a value: %s", shown, option->value);
        inline_value = parser->words[parser->at++];
    }
    return option->kind == OP_LIST ? op_append(value, inline_value, err)
                                   : op_parse_value(option, inline_value, value, err);
}

static sluice_status take_long(word_parser *parser, const char *word, sluice_error *err)
{
    size_t length = strcspn(word, "=");
    const char *value = word[length] ? word + length + 1 : NULL;
    for (uint32_t i = 0; i < parser->option_count + CLI_COMMON_OPTIONS; i++) {
        const char *name = option_at(parser->options, parser->option_count, i)->name;
        if (name && strlen(name) == length && memcmp(name, word, length) == 0)
            return take_option(parser, i, value, err);
    }
    pf_fail_private(err, SLUICE_USAGE, "unknown option", "unknown option --%.*s", (int)(length < 200 ? length : 200),
                    word);
    hint_at_nearest(parser->options, parser->option_count, word, length, err);
    return SLUICE_USAGE;
}

static sluice_status take_letter(word_parser *parser, const char *word, sluice_error *err)
{
    for (uint32_t i = 0; i < parser->option_count + CLI_COMMON_OPTIONS; i++) {
        const op_field *option = option_at(parser->options, parser->option_count, i);
        if (option->letter == word[0])
            return take_option(parser, i, word[1] ? word + 1 : NULL, err);
    }
    return pf_fail_private(err, SLUICE_USAGE, "unknown option", "unknown option -%s", word);
}

/* --json and --help count wherever they stand before "--", also in a line that is otherwise wrong. */
static void look_for_common(char *const *words, uint32_t count, cli_arguments *arguments)
{
    for (uint32_t i = 0; i < count && strcmp(words[i], "--") != 0; i++) {
        arguments->json |= strcmp(words[i], "--json") == 0;
        arguments->help |= strcmp(words[i], "--help") == 0 || strcmp(words[i], "-h") == 0;
    }
}

sluice_status cli_parse(const op_field *options, uint32_t option_count, char *const *words, uint32_t count,
                        const char **operands, cli_arguments *ret_arguments, sluice_error *err)
{
    word_parser parser = {options, option_count, words, count, 0, ret_arguments};
    PF_ASSERT(option_count <= OP_FIELDS_MAX);
    *ret_arguments = (cli_arguments){.operands = operands};
    look_for_common(words, count, ret_arguments);
    bool ended = false;
    while (parser.at < count) {
        const char *word = words[parser.at++];
        if (ended || word[0] != '-' || word[1] == '\0' || (word[1] >= '0' && word[1] <= '9'))
            operands[ret_arguments->operand_count++] = word;
        else if (strcmp(word, "--") == 0)
            ended = true;
        else if (word[1] == '-')
            PF_TRY(take_long(&parser, word + 2, err));
        else
            PF_TRY(take_letter(&parser, word + 1, err));
    }
    return SLUICE_OK;
}
