/*
 * The console: platform/process/terminal.h and line_editor.h, and the interrupts and waits of watch.h and volume/notify.h.
 *
 * Ctrl-C and Ctrl-Break arrive on a thread of the system, which only sets `pending`. Unless interrupts are held, or at the
 * second one, it terminates the process, which a graph survives like any other death.
 *
 * Changes of a graph are polled for: NTFS reports a write to an open file only some time later.
 */
#include "platform/files/user_file.h"
#include "platform/process/interruption.h"
#include "platform/process/line_editor.h"
#include "platform/process/terminal.h"
#include "platform/process/watch.h"
#include "platform/volume/notify.h"
#include "platform/windows/win32.h"
#include <stdatomic.h>

#define BINARY_MODE      0x8000 /* _O_BINARY */
#define EXIT_INTERRUPTED 130
#define POLL_MS          50
#define NOTIFY_FD        (-2)

/* ---- the terminal ---- */

static UINT code_page; /* of the console, which outlives this process; 0: unchanged */

static void restore_console(void)
{
    if (code_page)
        (void)SetConsoleOutputCP(code_page);
}

void pf_standard_prepare(void)
{
    DWORD mode;
    (void)setvbuf(stderr, NULL, _IOFBF, BUFSIZ * 16); /* or MinGW writes each byte of a character by itself */
    for (int fd = STDOUT_FILENO; fd <= STDERR_FILENO; fd++) {
        (void)_setmode(fd, BINARY_MODE);
        if (!GetConsoleMode(win_handle(fd), &mode))
            continue;
        (void)SetConsoleMode(win_handle(fd), mode | ENABLE_VIRTUAL_TERMINAL_PROCESSING);
        code_page = GetConsoleOutputCP();
    }
    if (code_page && atexit(restore_console) == 0)
        (void)SetConsoleOutputCP(CP_UTF8);
}

bool pf_is_terminal(int descriptor)
{
    return GetConsoleMode(win_handle(descriptor), &(DWORD){0});
}

unsigned pf_terminal_columns(int descriptor)
{
    CONSOLE_SCREEN_BUFFER_INFO screen;
    return GetConsoleScreenBufferInfo(win_handle(descriptor), &screen)
               ? (unsigned)(screen.srWindow.Right - screen.srWindow.Left + 1)
               : 80;
}

bool pf_terminal_has_colours(int descriptor)
{
    const char *none = getenv("NO_COLOR");
    DWORD mode;
    return GetConsoleMode(win_handle(descriptor), &mode) && mode & ENABLE_VIRTUAL_TERMINAL_PROCESSING &&
           !(none && *none);
}

/* ---- interrupts ---- */

static atomic_bool held, pending, editing;

static void end_interrupted(void)
{
    restore_console();
    (void)TerminateProcess(GetCurrentProcess(), EXIT_INTERRUPTED);
}

static BOOL WINAPI on_control(DWORD event)
{
    if (event != CTRL_C_EVENT && event != CTRL_BREAK_EVENT)
        return FALSE;
    if (held ? atomic_exchange(&pending, true) : !editing)
        end_interrupted();
    return TRUE;
}

static void catch_interrupts(void)
{
    static bool caught;
    caught = caught || SetConsoleCtrlHandler(on_control, TRUE);
}

static bool is_pending(void *context)
{
    (void)context;
    return pending;
}

void pf_hold_interrupts(void)
{
    pf_interruption_source(is_pending, NULL);
    held = true;
    catch_interrupts();
}

void pf_release_interrupts(void)
{
    held = false;
    if (atomic_exchange(&pending, false) && !editing)
        end_interrupted();
}

void pf_drop_interrupts(void)
{
    pending = false;
}

/* ---- waiting ---- */

struct pf_notify {
    pf_deadline next;
};

struct pf_watch {
    bool held_before;
    uint32_t notify_tag; /* 0: none */
};

sluice_status pf_notify_open(pf_volume *volume, const char *const *folders, uint32_t count, pf_notify **ret_notify,
                             sluice_error *err)
{
    for (uint32_t i = 0; i < count; i++)
        PF_TRY(pf_stat_path(volume, folders[i], &(pf_stat){0}, err));
    return PF_NEW(*ret_notify, 1, err);
}

void pf_notify_close(pf_notify *notify)
{
    free(notify);
}

int pf_notify_descriptor(const pf_notify *notify)
{
    (void)notify;
    return NOTIFY_FD;
}

void pf_notify_take(pf_notify *notify)
{
    notify->next = pf_deadline_in_ms(POLL_MS);
}

sluice_status pf_notify_wait(pf_notify *notify, pf_deadline deadline, bool *ret_something, sluice_error *err)
{
    (void)err;
    pf_sleep_until(min(deadline.monotonic_ns, notify->next.monotonic_ns));
    if ((*ret_something = pf_deadline_passed(notify->next)))
        pf_notify_take(notify);
    return SLUICE_OK;
}

sluice_status pf_watch_open(pf_watch **ret_watch, sluice_error *err)
{
    PF_TRY(PF_NEW(*ret_watch, 1, err));
    (*ret_watch)->held_before = held;
    pf_hold_interrupts();
    return SLUICE_OK;
}

void pf_watch_close(pf_watch *watch)
{
    if (watch && !watch->held_before)
        pf_release_interrupts();
    free(watch);
}

/* Every real descriptor is refused as a regular file is on Linux, so its writes simply wait. */
sluice_status pf_watch_descriptor(pf_watch *watch, int fd, uint32_t tag, bool reads, bool writes, sluice_error *err)
{
    if (fd != NOTIFY_FD)
        return pf_fail_errno(err, EPERM, "watching a descriptor");
    pf_watch_descriptor_change(watch, fd, tag, reads, writes);
    return SLUICE_OK;
}

void pf_watch_descriptor_change(pf_watch *watch, int fd, uint32_t tag, bool reads, bool writes)
{
    (void)writes;
    if (fd == NOTIFY_FD)
        watch->notify_tag = reads ? tag : 0;
}

sluice_status pf_watch_next(pf_watch *watch, pf_deadline deadline, pf_event *ret_event, sluice_error *err)
{
    (void)err;
    *ret_event = (pf_event){.kind = PF_EVENT_NONE};
    while (!pending && !pf_deadline_passed(deadline) && ret_event->kind == PF_EVENT_NONE) {
        pf_sleep_until(min(deadline.monotonic_ns, pf_deadline_in_ms(POLL_MS).monotonic_ns));
        if (watch->notify_tag)
            *ret_event = (pf_event){.kind = PF_EVENT_DESCRIPTOR, .tag = watch->notify_tag, .readable = true};
    }
    if (atomic_exchange(&pending, false))
        *ret_event = (pf_event){.kind = PF_EVENT_INTERRUPT, .signal = SIGINT};
    return SLUICE_OK;
}

/* ---- reading lines: the console edits them and keeps their history; there is no completion ---- */

struct pf_editor {
    size_t at, length; /* of the input that was read ahead */
    char ahead[16384];
};

sluice_status pf_editor_open(const char *history, pf_complete_fn *complete, void *context, pf_editor **ret_editor,
                             sluice_error *err)
{
    (void)history, (void)complete, (void)context;
    PF_TRY(PF_NEW(*ret_editor, 1, err));
    editing = pf_is_terminal(STDIN_FILENO);
    catch_interrupts();
    return SLUICE_OK;
}

bool pf_editor_can_edit(const pf_editor *editor)
{
    (void)editor;
    return editing;
}

sluice_status pf_editor_read(pf_editor *editor, const char *prompt, size_t limit, pf_buffer *text, sluice_error *err)
{
    if (editing)
        (void)dprintf(STDERR_FILENO, "%s", prompt);
    for (char byte = 0; byte != '\n';) {
        if (editor->at == editor->length) {
            const ssize_t got = read(STDIN_FILENO, editor->ahead, sizeof editor->ahead);
            if (got < 0 && errno == EINTR && fputc('\n', stderr) != EOF)
                return pf_fail(err, SLUICE_CANCELLED, "the input was cancelled");
            if (got <= 0)
                return got == 0 ? SLUICE_OK : pf_fail(err, SLUICE_IO, "standard input cannot be read");
            editor->at = 0;
            editor->length = (size_t)got;
        }
        if (text->length >= limit)
            return pf_fail(err, SLUICE_RESOURCE_LIMIT, "a statement has at most %zu bytes", limit);
        byte = editor->ahead[editor->at++];
        if (byte == '\n' && text->length > 0 && text->data[text->length - 1] == '\r')
            text->length--;
        PF_TRY(pf_buffer_append(text, &byte, 1, err));
    }
    return SLUICE_OK;
}

void pf_editor_remember(pf_editor *editor, const char *entry)
{
    (void)editor, (void)entry;
}

void pf_editor_close(pf_editor *editor)
{
    editing = false;
    free(editor);
}
