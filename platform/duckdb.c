#include "platform/duckdb.h"
#include "platform/check.h"
#include "platform/duckdb_errors.h"
#include "platform/linux/module.h"
#include "platform/reason.h"
#include <dlfcn.h>
#include <errno.h>
#include <inttypes.h>
#include <limits.h>
#include <pthread.h>
#include <signal.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#ifdef _WIN32
#define LIBRARY "duckdb.dll"
#undef close /* a member of `duck` */
#else
#define LIBRARY "libduckdb.so"
#endif
#define FLAGS (RTLD_LAZY | RTLD_LOCAL)

struct pf_duck_helpers {
    atomic_bool wanted;
    void *tasks;
    unsigned count;
    pthread_t threads[];
};

struct duck_functions duck;
static char load_problem[256];

/* Relative to the program or library that holds this code: a build directory, a Python package, or a prefix. */
static void *open_own_copy(void)
{
#ifdef _WIN32
    return dlopen(LIBRARY, FLAGS);
#else
    static const char *const places[] = {LIBRARY, "sluice/" LIBRARY, "../sluice/" LIBRARY, "../lib/sluice/" LIBRARY};
    char path[PATH_MAX];
    void *handle = NULL;
    for (size_t i = 0; i < sizeof places / sizeof *places && !handle; i++)
        handle = pf_beside_module(places[i], path) ? dlopen(path, FLAGS) : NULL;
    return handle;
#endif
}

static void load(void)
{
#define ROW(result, name, parameters) {"duckdb_" #name, &duck.name},
    static const struct {
        const char *name;
        void *pointer;
    } functions[] = {DUCK_FUNCTIONS(ROW)};
    const char *chosen = secure_getenv("SLUICE_DUCKDB");
    void *handle = chosen ? NULL : open_own_copy();
    /* Our copy binds its references to itself (scripts/fetch-duckdb). Any other would call into a DuckDB that the
     * program has linked, so then only that same library will do. */
    bool linked = !handle && dlsym(RTLD_DEFAULT, "duckdb_open");
    void *found = handle = handle ? handle : dlopen(chosen ? chosen : LIBRARY, FLAGS | (linked ? RTLD_NOLOAD : 0));
    for (size_t i = 0; found && i < sizeof functions / sizeof *functions; i++) {
        found = dlsym(handle, functions[i].name);
        memcpy(functions[i].pointer, &found, sizeof found);
    }
    if (!found)
        (void)snprintf(load_problem, sizeof load_problem, "%s",
                       linked && !handle ? "the program links another DuckDB, which the one in SLUICE_DUCKDB or the "
                                           "library path would conflict with"
                                         : dlerror());
}

sluice_status pf_duck_load(sluice_error *err)
{
    static pthread_once_t once = PTHREAD_ONCE_INIT;
    PF_ALWAYS(pthread_once(&once, load) == 0);
    if (!load_problem[0])
        return SLUICE_OK;
    pf_fail_private(err, SLUICE_UNSUPPORTED_FORMAT, "SQL and Parquet need DuckDB 2",
                    "SQL and Parquet need DuckDB 2: %s", load_problem);
    pf_hint(err, "run scripts/setup --build before building Sluice, or set SLUICE_DUCKDB to the path of " LIBRARY);
    return SLUICE_UNSUPPORTED_FORMAT;
}

sluice_status pf_duck_fail(const char *message, sluice_status code, sluice_error *err)
{
    char line[sizeof err->text + 4]; /* longer, so that it is truncated at a character below */
    message = message ? message : "unknown error";
    if (pf_duck_error_is(message, PF_DUCK_NO_MEMORY)) {
        pf_fail(err, SLUICE_RESOURCE_LIMIT, "DuckDB reached its memory limit");
        pf_hint(err, "increase --memory");
        pf_set_reason(err, PF_REASON_MEMORY_LIMIT);
        return SLUICE_RESOURCE_LIMIT;
    }
    if (pf_duck_error_is(message, PF_DUCK_NO_SPACE))
        code = SLUICE_NO_SPACE;
    /* On one line, and without the marker under the quoted query. */
    size_t length = 0;
    for (const char *at = message; at[strspn(at, "\n\t ^")] && length < sizeof line; length++) {
        line[length] = *at == '\n' ? ' ' : *at;
        at += *at == '\n' ? strspn(at, "\n\t ") : 1;
    }
    return pf_fail_private(err, code, "DuckDB reported an error", "%.*s", (int)length, line);
}

sluice_status pf_duck_fail_located(const char *message, sluice_error *err)
{
    sluice_error head = {0};
    char cause[sizeof head.text];
    unsigned long line = 0;
    const char *excerpt = pf_duck_error_excerpt(message, &line);

    if (!excerpt || strlen(message) >= sizeof cause)
        return pf_duck_fail(message, SLUICE_USAGE, err);
    (void)snprintf(cause, sizeof cause, "%.*s", (int)(excerpt - message), message);
    if (pf_duck_fail(cause, SLUICE_USAGE, &head) != SLUICE_USAGE)
        return pf_duck_fail(message, SLUICE_USAGE, err);
    pf_fail_private(err, SLUICE_USAGE, "DuckDB reported an error", "%s\n%s", head.text, excerpt);
    pf_details(err, "{\"class\":\"SqlError\",\"line\":%lu}", line);
    return SLUICE_USAGE;
}

sluice_status pf_duck_open(unsigned threads, uint64_t memory, const char *spill, pf_duck *ret_db, sluice_error *err)
{
    char count[16], limit[32], *problem = NULL;
    const char *const settings[][2] = {{"threads", count},
                                       {"external_threads", count},
                                       {"async_threads", "0"},
                                       {"memory_limit", limit},
                                       {"temp_directory", spill},
                                       {"enable_external_file_cache", "false"}, /* names of descriptors are reused */
                                       {"autoinstall_known_extensions", "false"},
                                       {"autoload_known_extensions", "false"}};
    void *config = NULL;
    *ret_db = (pf_duck){.threads = threads};
    PF_TRY(pf_duck_load(err));
    if (!(ret_db->helpers = calloc(1, sizeof *ret_db->helpers + threads * sizeof(pthread_t))))
        return pf_fail_memory(err);
    (void)snprintf(count, sizeof count, "%u", threads);
    (void)snprintf(limit, sizeof limit, "%" PRIu64 "B", memory);
    bool failed = duck.create_config(&config);
    for (size_t i = 0; i < sizeof settings / sizeof *settings && !failed; i++)
        failed = duck.set_config(config, settings[i][0], settings[i][1]);
    failed = failed || duck.open_ext(NULL, &ret_db->database, config, &problem) ||
             duck.connect(ret_db->database, &ret_db->connection);
    sluice_status status = failed ? pf_duck_fail(problem, SLUICE_RESOURCE_LIMIT, err) : SLUICE_OK;
    duck.destroy_config(&config);
    duck.free(problem);
    return status;
}

void pf_duck_close(pf_duck *db)
{
    pf_duck_disconnect(db);
    if (db->database)
        duck.close(&db->database);
    free(db->helpers);
    db->helpers = NULL;
}

static void *help(void *tasks)
{
    duck.execute_tasks_state(tasks);
    return NULL;
}

void pf_duck_parallelize(pf_duck *db)
{
    struct pf_duck_helpers *helpers = db->helpers;
    sigset_t all, before;
    if (atomic_exchange(&helpers->wanted, true) || !(helpers->tasks = duck.create_task_state(db->database)))
        return;
    (void)sigfillset(&all);
    (void)pthread_sigmask(SIG_SETMASK, &all, &before);
    while (helpers->count + 1 < db->threads &&
           pthread_create(&helpers->threads[helpers->count], NULL, help, helpers->tasks) == 0)
        helpers->count++;
    (void)pthread_sigmask(SIG_SETMASK, &before, NULL);
}

void pf_duck_disconnect(pf_duck *db)
{
    struct pf_duck_helpers *helpers = db->helpers;
    if (!db->connection)
        return;
    duck.disconnect(&db->connection);
    if (helpers->tasks) {
        duck.finish_execution(helpers->tasks);
        while (helpers->count > 0)
            PF_ALWAYS(pthread_join(helpers->threads[--helpers->count], NULL) == 0);
        duck.destroy_task_state(helpers->tasks);
    }
    helpers->tasks = NULL;
    helpers->wanted = false;
}

sluice_status pf_duck_connect(pf_duck *db, sluice_error *err)
{
    return duck.connect(db->database, &db->connection) ? pf_fail_memory(err) : SLUICE_OK;
}

sluice_status pf_duck_execute(void *connection, const char *sql, sluice_error *err)
{
    duck_result result = {0};
    sluice_status status =
        duck.query(connection, sql, &result) ? pf_duck_fail(duck.result_error(&result), SLUICE_USAGE, err) : SLUICE_OK;
    duck.destroy_result(&result);
    return status;
}

sluice_status pf_duck_quote(pf_buffer *sql, char quote, const char *text, sluice_error *err)
{
    PF_TRY(pf_buffer_append(sql, &quote, 1, err));
    for (; *text; text++)
        PF_TRY(pf_buffer_append(sql, (char[]){*text, *text}, *text == quote ? 2 : 1, err));
    return pf_buffer_append(sql, &quote, 1, err);
}

/* ---- results as Arrow streams ---- */

typedef struct stream_state {
    void *connection, *statement, *options, *error;
    duck_result result;
} stream_state;

static int get_schema(struct ArrowArrayStream *stream, struct ArrowSchema *ret_schema)
{
    stream_state *state = stream->private_data;
    uint64_t count = duck.column_count(&state->result);
    void **types = calloc(count, sizeof *types);
    const char **names = calloc(count, sizeof *names);
    int result = ENOMEM;
    if (types && names) {
        for (uint64_t i = 0; i < count; i++) {
            types[i] = duck.column_logical_type(&state->result, i);
            names[i] = duck.column_name(&state->result, i);
        }
        state->error = duck.to_arrow_schema(state->options, types, names, count, ret_schema);
        result = state->error ? EIO : 0;
        for (uint64_t i = 0; i < count; i++)
            duck.destroy_logical_type(&types[i]);
    }
    free(types);
    free(names);
    return result;
}

static const char *get_last_error(struct ArrowArrayStream *stream)
{
    stream_state *state = stream->private_data;
    return state->error ? duck.error_data_message(state->error) : duck.result_error(&state->result);
}

static int get_next(struct ArrowArrayStream *stream, struct ArrowArray *ret_array)
{
    stream_state *state = stream->private_data;
    void *chunk = duck.fetch_chunk(state->result); /* NULL at the end, and after an error */
    *ret_array = (struct ArrowArray){0};
    if (chunk)
        state->error = duck.data_chunk_to_arrow(state->options, chunk, ret_array);
    duck.destroy_data_chunk(&chunk);
    return !ret_array->release && get_last_error(stream) ? EIO : 0;
}

static void release(struct ArrowArrayStream *stream)
{
    stream_state *state = stream->private_data;
    duck.destroy_error_data(&state->error);
    duck.destroy_arrow_options(&state->options);
    duck.destroy_result(&state->result);
    duck.destroy_prepare(&state->statement);
    duck.disconnect(&state->connection);
    free(state);
    stream->release = NULL;
}

sluice_status pf_duck_stream(const pf_duck *db, const char *sql, struct ArrowArrayStream *ret_stream, sluice_error *err)
{
    stream_state *state = calloc(1, sizeof *state);
    sluice_status status = SLUICE_OK;
    if (!state)
        return pf_fail_memory(err);
    *ret_stream = (struct ArrowArrayStream){get_schema, get_next, get_last_error, release, state};
    if (duck.connect(db->database, &state->connection) || duck.prepare(state->connection, sql, &state->statement))
        status = pf_duck_fail(duck.prepare_error(state->statement), SLUICE_INPUT_SYNTAX, err);
    else if (duck.execute_prepared_streaming(state->statement, &state->result))
        status = pf_duck_fail(duck.result_error(&state->result), SLUICE_INPUT_SYNTAX, err);
    if (status == SLUICE_OK)
        state->options = duck.result_get_arrow_options(&state->result);
    else
        release(ret_stream);
    return status;
}
