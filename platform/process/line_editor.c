/*
 * The line editor (line_editor.h). The declarations below are those of libedit's histedit.h, so building needs no header.
 */
#include "platform/process/line_editor.h"
#include "platform/library.h"
#include "platform/process/terminal.h"
#include "platform/utf8_boundary.h"
#include <errno.h>
#include <locale.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <termios.h>

#define HISTORY_ENTRIES 1000
#define LISTED_MAX      200u
#define PASTE_GAP_MS    20    /* a terminal delivers a long paste in pieces */
#define CANONICAL_MAX   4096u /* in canonical mode, Linux truncates a line to this size, with its newline */

enum { EL_PROMPT = 0, EL_EDITOR = 2, EL_SIGNAL = 3, EL_BIND = 4, EL_ADDFN = 9, EL_HIST = 10 };
enum { H_SETSIZE = 1, H_ENTER = 10, H_LOAD = 17, H_SAVE = 18, H_SETUNIQUE = 20 };
enum { CC_REFRESH = 4, CC_ERROR = 6, CC_REDISPLAY = 8 };

typedef struct line_info {
    const char *buffer, *cursor, *end;
} line_info;

typedef struct history_event {
    int number;
    const char *text;
} history_event;

struct pf_editor {
    void *(*el_init)(const char *program, FILE *in, FILE *out, FILE *errors);
    void (*el_end)(void *line);
    int (*el_set)(void *line, int what, ...);
    int (*el_source)(void *line, const char *file);
    const char *(*el_gets)(void *line, int *ret_count);
    const line_info *(*el_line)(void *line);
    void (*el_deletestr)(void *line, int characters);
    int (*el_insertstr)(void *line, const char *text);
    void *(*history_init)(void);
    void (*history_end)(void *entries);
    int (*history)(void *entries, history_event *event, int what, ...);

    void *line, *entries; /* NULL: lines are read plainly */
    locale_t utf8;        /* in effect only while libedit runs */
    bool terminal;
    bool uncooked;         /* canonical mode is off between two reads */
    const pf_buffer *text; /* of the running read */
    struct sigaction interrupt_before;
    const char *prompt, *history_file;
    pf_complete_fn *complete;
    void *context;
};

static pf_editor *current; /* for libedit's callbacks */

static void ignore_signal(int number)
{
    (void)number;
}

static const char *get_prompt(void *line)
{
    (void)line;
    return current->prompt;
}

/* ---- completion ---- */

/* Replaces what was typed by the words' common prefix. If that adds nothing, lists them. */
static unsigned char offer(void *line, const char *typed, char *words, size_t size)
{
    size_t common = strlen(words), count = 0, column = 0;
    int characters = 0;
    for (const char *word = words; word < words + size; word += strlen(word) + 1, count++)
        while (strncmp(word, words, common) != 0 || (common > 0 && pf_utf8_is_continuation(words[common])))
            common--;
    if (count == 1 || common > strlen(typed)) {
        for (const char *at = typed; *at; at++)
            characters += !pf_utf8_is_continuation(*at);
        words[common] = '\0';
        current->el_deletestr(line, characters);
        return current->el_insertstr(line, words) == 0 ? CC_REFRESH : CC_ERROR;
    }
    count = 0;
    for (const char *word = words; word < words + size && count++ < LISTED_MAX; word += strlen(word) + 1) {
        bool wraps = column == 0 || column + strlen(word) + 2 >= pf_terminal_columns(1);
        column = (wraps ? 0 : column) + strlen(word) + 2;
        (void)printf("%s%s  ", wraps ? "\n" : "", word);
    }
    (void)printf("%s\n", count > LISTED_MAX ? "..." : "");
    return CC_REDISPLAY;
}

/* libedit reads one byte at a time, so the rest of a paste is still in the terminal. */
static bool is_pasting(void)
{
    return poll(&(struct pollfd){.fd = 0, .events = POLLIN}, 1, PASTE_GAP_MS) != 0;
}

static unsigned char insert_tab(void *line)
{
    return current->el_insertstr(line, "\t") == 0 ? CC_REFRESH : CC_ERROR;
}

static unsigned char on_tab(void *line, int key)
{
    (void)key;
    if (!current->complete || is_pasting())
        return insert_tab(line);
    const line_info *info = current->el_line(line);
    const pf_buffer *earlier = current->text;
    char *before = NULL;
    pf_buffer words = {0};
    size_t length = 0;
    unsigned char result = CC_ERROR;
    if (asprintf(&before, "%.*s%.*s", (int)earlier->length, earlier->length ? (const char *)earlier->data : "",
                 (int)(info->cursor - info->buffer), info->buffer) < 0)
        return CC_ERROR;
    const bool indents = info->buffer + strspn(info->buffer, " \t") >= info->cursor;
    (void)uselocale(LC_GLOBAL_LOCALE);
    const bool completes = !indents && current->complete(current->context, before, &length, &words);
    (void)uselocale(current->utf8);
    if (!completes)
        result = insert_tab(line);
    else if (words.length > 0)
        result = offer(line, before + strlen(before) - length, (char *)words.data, words.length);
    pf_buffer_free(&words);
    free(before);
    return result;
}

/* ---- the editor ---- */

static sluice_status load(pf_editor *editor, const char *library)
{
#define FIND(name) PF_TRY(pf_library_find(library, #name, &editor->name, NULL))
    FIND(el_init);
    FIND(el_end);
    FIND(el_set);
    FIND(el_source);
    FIND(el_gets);
    FIND(el_line);
    FIND(el_deletestr);
    FIND(el_insertstr);
    FIND(history_init);
    FIND(history_end);
    FIND(history);
#undef FIND
    return SLUICE_OK;
}

/* A setting that fails, such as a history file that does not exist yet, costs only that convenience. */
static void start_editing(pf_editor *editor)
{
    history_event event;
    editor->utf8 = newlocale(LC_CTYPE_MASK, "C.UTF-8", (locale_t)0);
    /* Debian's name, and then upstream's. */
    const bool loaded = load(editor, "libedit.so.2") == SLUICE_OK || load(editor, "libedit.so.0") == SLUICE_OK;
    if (!editor->utf8 || !loaded || !(editor->entries = editor->history_init()))
        return;
    (void)uselocale(editor->utf8);
    editor->line = editor->el_init("sluice", stdin, stdout, stderr);
    if (editor->line) {
        (void)editor->history(editor->entries, &event, H_SETSIZE, HISTORY_ENTRIES);
        (void)editor->history(editor->entries, &event, H_SETUNIQUE, 1);
        if (editor->history_file)
            (void)editor->history(editor->entries, &event, H_LOAD, editor->history_file);
        (void)editor->el_set(editor->line, EL_PROMPT, get_prompt);
        (void)editor->el_set(editor->line, EL_EDITOR, "emacs");
        (void)editor->el_set(editor->line, EL_SIGNAL, 1);
        (void)editor->el_set(editor->line, EL_HIST, editor->history, editor->entries);
        (void)editor->el_set(editor->line, EL_ADDFN, "complete", "Complete a name", on_tab);
        (void)editor->el_set(editor->line, EL_BIND, "^I", "complete", NULL);
        (void)editor->el_set(editor->line, EL_BIND, "^R", "em-inc-search-prev", NULL);
        (void)editor->el_source(editor->line, NULL); /* ~/.editrc */
    }
    (void)uselocale(LC_GLOBAL_LOCALE);
}

sluice_status pf_editor_open(const char *history, pf_complete_fn *complete, void *context, pf_editor **ret_editor,
                             sluice_error *err)
{
    pf_editor *editor = calloc(1, sizeof *editor);
    if (!editor)
        return pf_fail_memory(err);
    *editor =
        (pf_editor){.terminal = pf_is_terminal(0), .history_file = history, .complete = complete, .context = context};
    *ret_editor = current = editor;
    if (editor->terminal) /* without SA_RESTART, so that it ends a read */
        (void)sigaction(SIGINT, &(struct sigaction){.sa_handler = ignore_signal}, &editor->interrupt_before);
    if (editor->terminal && pf_is_terminal(1))
        start_editing(editor);
    return SLUICE_OK;
}

bool pf_editor_can_edit(const pf_editor *editor)
{
    return editor->line != NULL;
}

static bool is_canonical(void)
{
    struct termios modes;
    return tcgetattr(0, &modes) == 0 && modes.c_lflag & ICANON;
}

/* libedit returns in canonical mode, which would truncate a long line that is pasted while a statement runs. */
static void set_uncooked(pf_editor *editor, bool uncooked)
{
    struct termios modes;
    if (!(uncooked ? is_canonical() : editor->uncooked) || tcgetattr(0, &modes) != 0)
        return;
    modes.c_lflag = uncooked ? modes.c_lflag & ~(tcflag_t)ICANON : modes.c_lflag | ICANON;
    if (tcsetattr(0, TCSANOW, &modes) == 0)
        editor->uncooked = uncooked;
}

static sluice_status refuse_truncated(sluice_error *err)
{
    (void)tcflush(0, TCIFLUSH); /* the statement's other lines must not run without this one */
    pf_fail(err, SLUICE_RESOURCE_LIMIT, "without line editing, a terminal truncates lines at %u bytes",
            CANONICAL_MAX - 1);
    pf_hint(err, "use shorter lines, or redirect standard input from a file");
    return SLUICE_RESOURCE_LIMIT;
}

static sluice_status read_failure(int number, sluice_error *err)
{
    clearerr(stdin);
    if (number != EINTR)
        return pf_fail(err, SLUICE_IO, "standard input cannot be read");
    (void)fputc('\n', stderr);
    return pf_fail(err, SLUICE_CANCELLED, "the input was cancelled");
}

static sluice_status append(pf_buffer *text, const char *bytes, size_t length, size_t limit, sluice_error *err)
{
    if (text->length + length > limit)
        return pf_fail(err, SLUICE_RESOURCE_LIMIT, "a statement has at most %zu bytes", limit);
    return pf_buffer_append(text, bytes, length, err);
}

sluice_status pf_editor_read(pf_editor *editor, const char *prompt, size_t limit, pf_buffer *text, sluice_error *err)
{
    if (editor->line) {
        int count = 0;
        editor->prompt = prompt;
        editor->text = text;
        set_uncooked(editor, false);
        (void)uselocale(editor->utf8);
        const char *line = editor->el_gets(editor->line, &count);
        int number = errno;
        set_uncooked(editor, true);
        (void)uselocale(LC_GLOBAL_LOCALE);
        return line ? append(text, line, strlen(line), limit, err) : count < 0 ? read_failure(number, err) : SLUICE_OK;
    }
    if (editor->terminal)
        (void)fputs(prompt, stderr);
    const size_t start = text->length;
    for (int byte = 0; byte != '\n';) {
        byte = getc_unlocked(stdin);
        if (byte == EOF)
            return ferror(stdin) ? read_failure(errno, err) : SLUICE_OK;
        PF_TRY(append(text, &(char){(char)byte}, 1, limit, err));
    }
    return text->length - start == CANONICAL_MAX && is_canonical() ? refuse_truncated(err) : SLUICE_OK;
}

void pf_editor_remember(pf_editor *editor, const char *entry)
{
    history_event event;
    if (!editor->line)
        return;
    (void)uselocale(editor->utf8);
    (void)editor->history(editor->entries, &event, H_ENTER, entry);
    if (editor->history_file)
        (void)editor->history(editor->entries, &event, H_SAVE, editor->history_file); /* with mode 0600 */
    (void)uselocale(LC_GLOBAL_LOCALE);
}

void pf_editor_close(pf_editor *editor)
{
    if (!editor)
        return;
    set_uncooked(editor, false);
    if (editor->line)
        editor->el_end(editor->line);
    if (editor->entries)
        editor->history_end(editor->entries);
    if (editor->utf8)
        freelocale(editor->utf8);
    if (editor->terminal)
        (void)sigaction(SIGINT, &editor->interrupt_before, NULL);
    current = NULL;
    free(editor);
}
