/*
 * s3_driver URL: the objects port for tests. Each line of standard input is one command, its words separated by tabs;
 * each reply is one line of JSON.
 *
 *   put KEY FILE [ETAG | *]    get KEY FILE [OFFSET LENGTH]    head KEY    delete KEY
 *   fill PREFIX COUNT          list PREFIX                     location    settings    fork COMMAND
 */
#include "platform/s3/s3.h"
#include "platform/s3/s3_impl.h"
#include <cjson/cJSON.h>
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/wait.h>
#include <unistd.h>

static sluice_status read_file(void *context, uint64_t offset, void *bytes, size_t length, sluice_error *err)
{
    bool done = pread(*(int *)context, bytes, length, (off_t)offset) == (ssize_t)length;
    return done ? SLUICE_OK : pf_fail(err, SLUICE_INPUT_CHANGED, "short read");
}

static sluice_status write_file(void *context, uint64_t offset, const void *bytes, size_t length, sluice_error *err)
{
    bool done = pwrite(*(int *)context, bytes, length, (off_t)offset) == (ssize_t)length;
    return done ? SLUICE_OK : pf_fail(err, SLUICE_NO_SPACE, "short write");
}

static sluice_status add_entry(void *context, const pf_object_entry *entry, sluice_error *err)
{
    cJSON *item = cJSON_CreateObject();
    (void)err;
    cJSON_AddStringToObject(item, "key", entry->key);
    cJSON_AddStringToObject(item, "etag", entry->etag);
    cJSON_AddNumberToObject(item, "size", (double)entry->size);
    cJSON_AddNumberToObject(item, "modified", (double)entry->modified_us / 1e6);
    cJSON_AddItemToArray(context, item);
    return SLUICE_OK;
}

static sluice_status fill(pf_objects *objects, const char *prefix, size_t count, sluice_error *err)
{
    pf_object_request *requests = calloc(count, sizeof *requests);
    char (*keys)[64] = calloc(count, sizeof *keys);
    for (size_t i = 0; i < count; i++) {
        size_t length = (size_t)snprintf(keys[i], sizeof keys[i], "%s%05zu", prefix, i);
        requests[i] = (pf_object_request){.verb = PF_OBJECT_PUT, .key = keys[i], .bytes = keys[i], .length = length};
    }
    sluice_status status = pf_objects_run(objects, requests, count, err);
    free(requests);
    free(keys);
    return status;
}

static sluice_status run_request(pf_objects *objects, char **words, cJSON *reply, sluice_error *err)
{
    static const char *const outcomes[] = {"failed", "done", "missing", "refused", "unknown"};
    int file = -1;
    pf_object_stream stream = {.context = &file, .read = read_file, .write = write_file};
    pf_object_request request = {.verb = PF_OBJECT_DELETE, .key = words[1], .stream = &stream};
    if (strcmp(words[0], "put") == 0) {
        file = open(words[2], O_RDONLY);
        if (file < 0)
            return pf_fail_errno(err, errno, "opening the file to put");
        request.verb = PF_OBJECT_PUT;
        request.length = (uint64_t)lseek(file, 0, SEEK_END);
        request.if_absent = words[3][0] == '*';
        request.if_match = words[3][0] && !request.if_absent ? words[3] : NULL;
    } else if (strcmp(words[0], "get") == 0) {
        file = open(words[2], O_WRONLY | O_CREAT | O_TRUNC, 0600);
        request.verb = PF_OBJECT_GET;
        request.offset = strtoull(words[3], NULL, 10);
        request.length = strtoull(words[4], NULL, 10);
    } else if (strcmp(words[0], "head") == 0) {
        request.verb = PF_OBJECT_HEAD;
    }
    sluice_status status = pf_objects_run(objects, &request, 1, err);
    cJSON_AddStringToObject(reply, "outcome", outcomes[request.outcome]);
    cJSON_AddStringToObject(reply, "etag", request.etag);
    cJSON_AddNumberToObject(reply, "size", (double)request.size);
    if (file >= 0)
        close(file);
    return status;
}

static void answer(cJSON *reply, sluice_status status, const sluice_error *err)
{
    cJSON_AddStringToObject(reply, "status", sluice_status_name(status));
    if (status != SLUICE_OK) {
        cJSON_AddStringToObject(reply, "message", err->message);
        cJSON_AddStringToObject(reply, "text", err->text);
        cJSON_AddStringToObject(reply, "hint", err->hint);
    }
    char *text = cJSON_PrintUnformatted(reply);
    puts(text);
    (void)fflush(stdout);
    cJSON_free(text);
    cJSON_Delete(reply);
}

/* Sends nothing. */
static sluice_status describe(const pf_s3 *s3, cJSON *reply, sluice_error *err)
{
    pf_s3_profile profile;
    pf_arena arena = {0};
    const char *sts = "";
    sluice_status status = pf_s3_profile_read(NULL, &profile, err);
    if (status == SLUICE_OK)
        status = pf_s3_sts_url(&profile, &arena, &sts, err);
    const char *texts[] = {
        s3->credentials.key_id, s3->credentials.secret, s3->credentials.token, s3->region, s3->bucket_url, sts};
    cJSON_AddItemToObject(reply, "settings", cJSON_CreateStringArray(texts, sizeof texts / sizeof *texts));
    pf_arena_free(&arena);
    pf_buffer_free(&profile.pairs);
    return status;
}

static void run_command(pf_objects *objects, char *line)
{
    char none[] = "", *words[5];
    for (unsigned i = 0; i < 5; i++)
        words[i] = line ? strsep(&line, "\t\n") : none;
    cJSON *reply = cJSON_CreateObject();
    sluice_error err;
    sluice_status status = SLUICE_OK;
    uint64_t retries = pf_objects_counts(objects).retries;
    if (strcmp(words[0], "location") == 0)
        cJSON_AddStringToObject(reply, "location", pf_s3_location(objects));
    else if (strcmp(words[0], "settings") == 0)
        status = describe((const pf_s3 *)objects, reply, &err);
    else if (strcmp(words[0], "list") == 0)
        status = pf_objects_list(objects, words[1], add_entry, cJSON_AddArrayToObject(reply, "entries"), &err);
    else if (strcmp(words[0], "fill") == 0)
        status = fill(objects, words[1], strtoull(words[2], NULL, 10), &err);
    else
        status = run_request(objects, words, reply, &err);
    cJSON_AddNumberToObject(reply, "retries", (double)(pf_objects_counts(objects).retries - retries));
    cJSON_AddNumberToObject(reply, "requests", (double)pf_objects_counts(objects).tries);
    answer(reply, status, &err);
}

int main(int argc, char **argv)
{
    pf_objects *objects = NULL;
    sluice_error err;
    char line[4096];
    sluice_status status = pf_s3_open(argv[argc - 1], &objects, &err);
    answer(cJSON_CreateObject(), status, &err);
    while (status == SLUICE_OK && fgets(line, sizeof line, stdin)) {
        if (strncmp(line, "fork\t", 5) != 0) {
            run_command(objects, line);
        } else if (fork() == 0) {
            run_command(objects, line + 5);
            pf_objects_close(objects);
            _exit(0);
        } else {
            wait(NULL);
        }
    }
    pf_objects_close(objects);
    return 0;
}
