/*
 * Handing this process over to another program (platform/process/program.h). Windows has no exec, so the program runs as a
 * child, which dies with this process and gives it its exit status.
 */
#include "platform/process/program.h"
#include "platform/buffer.h"
#include "platform/linux/kernel.h"
#include "platform/process/watch.h"
#include "platform/windows/win32.h"

/* As the C runtime splits a command line: backslashes are doubled only before a quote. */
static sluice_status append_argument(pf_buffer *line, const char *text, sluice_error *err)
{
    PF_TRY(pf_buffer_append_text(line, line->length ? " \"" : "\"", err));
    for (; *text; text++) {
        const char after_backslashes = text[strspn(text, "\\")];
        if (after_backslashes == '"' || after_backslashes == '\0')
            PF_TRY(pf_buffer_append(line, "\\", 1, err));
        PF_TRY(pf_buffer_append(line, text, 1, err));
    }
    return pf_buffer_append(line, "\"", 1, err);
}

sluice_status pf_become_program(char *const *arguments, sluice_error *err)
{
    JOBOBJECT_EXTENDED_LIMIT_INFORMATION limits = {.BasicLimitInformation.LimitFlags =
                                                       JOB_OBJECT_LIMIT_KILL_ON_JOB_CLOSE};
    STARTUPINFOW start = {.cb = sizeof start,
                          .dwFlags = STARTF_USESTDHANDLES,
                          .hStdInput = win_handle(STDIN_FILENO),
                          .hStdOutput = win_handle(STDOUT_FILENO),
                          .hStdError = win_handle(STDERR_FILENO)};
    PROCESS_INFORMATION child;
    wchar_t wide[WIN_PATH_MAX] = {0};
    pf_buffer line = {0};
    DWORD exit_status = 1;
    sluice_status status = SLUICE_OK;
    for (size_t i = 0; arguments[i] && status == SLUICE_OK; i++)
        status = append_argument(&line, arguments[i], err);
    /* The working directory is the caller's choice, so it is not searched for the program. */
    const bool started =
        status == SLUICE_OK && SetEnvironmentVariableW(L"NoDefaultCurrentDirectoryInExePath", L"1") &&
        MultiByteToWideChar(CP_UTF8, 0, (const char *)line.data, (int)line.length, wide, WIN_PATH_MAX - 1) &&
        CreateProcessW(NULL, wide, NULL, NULL, TRUE, 0, NULL, NULL, &start, &child);
    const int problem = started ? 0 : win_errno(GetLastError());
    pf_buffer_free(&line);
    PF_TRY(status);
    if (!started)
        return pf_fail_private(err, problem == ENOENT ? SLUICE_NOT_FOUND : SLUICE_IO, "a program cannot be started",
                               "cannot start %s: %s", arguments[0], pf_errno_text(problem));
    HANDLE job = CreateJobObjectW(NULL, NULL); /* without it, the child still ends with its input */
    if (job && SetInformationJobObject(job, JobObjectExtendedLimitInformation, &limits, sizeof limits))
        (void)AssignProcessToJobObject(job, child.hProcess);
    pf_hold_interrupts(); /* the child gets them too */
    if (WaitForSingleObject(child.hProcess, INFINITE) == WAIT_OBJECT_0)
        (void)GetExitCodeProcess(child.hProcess, &exit_status);
    exit((int)exit_status);
}
