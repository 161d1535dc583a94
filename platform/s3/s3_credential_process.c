/*
 * Credentials from a profile's credential_process: a shell command that prints them as JSON.
 */
#include "platform/clock.h"
#include "platform/linux/kernel.h"
#include "platform/s3/s3_credentials.h"
#include <cjson/cJSON.h>
#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <spawn.h>
#include <stdlib.h>
#include <string.h>
#include <sys/wait.h>
#include <unistd.h>

/* Its standard error is discarded: it could hold a secret, and ours may be a log. Returns an errno value. */
static int spawn_shell(const char *command, int output, pid_t *ret_pid)
{
    char shell[] = "/bin/sh", flag[] = "-c";
    char *arguments[] = {shell, flag, strdup(command), NULL};
    posix_spawn_file_actions_t actions;
    posix_spawnattr_t attributes;
    sigset_t none;
    (void)sigemptyset(&none);
    (void)posix_spawn_file_actions_init(&actions); /* these two cannot fail on Linux */
    (void)posix_spawnattr_init(&attributes);
    int problem = ENOMEM;
    if (arguments[2] && !posix_spawn_file_actions_adddup2(&actions, output, STDOUT_FILENO) &&
        !posix_spawn_file_actions_addopen(&actions, STDIN_FILENO, "/dev/null", O_RDONLY, 0) &&
        !posix_spawn_file_actions_addopen(&actions, STDERR_FILENO, "/dev/null", O_WRONLY, 0) &&
        !posix_spawnattr_setsigmask(&attributes, &none) &&
        !posix_spawnattr_setflags(&attributes, POSIX_SPAWN_SETSIGMASK))
        problem = posix_spawn(ret_pid, shell, &actions, &attributes, arguments, environ);
    (void)posix_spawnattr_destroy(&attributes);
    (void)posix_spawn_file_actions_destroy(&actions);
    free(arguments[2]);
    return problem;
}

static sluice_status read_output(int descriptor, pf_buffer *output, sluice_error *err)
{
    pf_deadline deadline = pf_deadline_in_ms(PF_S3_PROCESS_MS);
    while (!pf_deadline_passed(deadline) && output->length < PF_S3_FILE_MAX) {
        struct pollfd wanted = {.fd = descriptor, .events = POLLIN};
        char bytes[4096];
        if (poll(&wanted, 1, 1000) <= 0)
            continue;
        ssize_t got = read(descriptor, bytes, sizeof bytes);
        if (got == 0)
            return SLUICE_OK;
        if (got < 0 && errno != EINTR)
            return pf_fail_errno(err, errno, "reading from credential_process");
        PF_TRY(pf_buffer_append(output, bytes, got < 0 ? 0 : (size_t)got, err));
    }
    return pf_fail(err, SLUICE_PERMISSION, "credential_process did not finish within %d s and %d MiB of output",
                   PF_S3_PROCESS_MS / 1000, PF_S3_FILE_MAX >> 20);
}

static sluice_status run_process(const char *command, pf_buffer *output, sluice_error *err)
{
    int ends[2], wait_status = 0;
    pid_t pid = 0;
    pf_standard_occupy();
    if (pipe2(ends, O_CLOEXEC) != 0)
        return pf_fail_errno(err, errno, "starting credential_process");
    int problem = spawn_shell(command, ends[1], &pid);
    (void)close(ends[1]);
    sluice_status status =
        problem ? pf_fail_errno(err, problem, "starting credential_process") : read_output(ends[0], output, err);
    (void)close(ends[0]);
    if (problem)
        return status;
    if (status != SLUICE_OK)
        (void)kill(pid, SIGKILL);
    while (waitpid(pid, &wait_status, 0) < 0 && errno == EINTR) /* if the program reaped it, the output decides */
        continue;
    if (status == SLUICE_OK && wait_status != 0) {
        status = pf_fail(err, SLUICE_PERMISSION, "the profile's credential_process failed");
        pf_hint(err, "run that command in a shell to see why");
    }
    return status;
}

static const char *member(const cJSON *document, const char *name)
{
    return cJSON_GetStringValue(cJSON_GetObjectItemCaseSensitive(document, name));
}

sluice_status pf_s3_ask_process(const pf_s3_profile *profile, pf_s3_credentials *ret_credentials, sluice_error *err)
{
    pf_buffer output = {0};
    cJSON *document = NULL;
    sluice_status status;

    PF_GOTO(status, done, run_process(pf_s3_profile_value(profile, "credential_process"), &output, err));
    document = cJSON_ParseWithLength((const char *)output.data, output.length);
    const cJSON *version = cJSON_GetObjectItemCaseSensitive(document, "Version");
    if (!version || version->valueint != 1)
        status = pf_fail(err, SLUICE_PERMISSION, "credential_process must print JSON with \"Version\": 1");
    else
        status = pf_s3_credentials_set(ret_credentials, "credential_process", member(document, "AccessKeyId"),
                                       member(document, "SecretAccessKey"), member(document, "SessionToken"),
                                       member(document, "Expiration"), err);
done:
    cJSON_Delete(document);
    pf_buffer_free(&output);
    return status;
}
