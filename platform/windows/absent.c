/*
 * What only Linux has. Object stores and the HTTP client are refused; the rest has nothing to do or to report.
 */
#include "platform/check.h"
#include "platform/linux/cgroup.h"
#include "platform/linux/file_memory.h"
#include "platform/linux/lock_holder.h"
#include "platform/net/http_client.h"
#include "platform/process/watch.h"
#include "platform/process/withhold.h"
#include "platform/s3/cache_directory.h"
#include "platform/s3/s3_files.h"
#include "platform/s3/versions.h"
#include "platform/volume/preflight.h"
#include "platform/windows/win32.h"

#pragma GCC diagnostic ignored "-Wunused-parameter"

#define QUEUE_POLL_NS 500000

/* ---- object stores and hosts ---- */

static sluice_status refuse_s3(sluice_error *err)
{
    pf_fail(err, SLUICE_USAGE, "s3:// addresses are available only on Linux");
    pf_hint(err, "copy the files to a local directory, and use that");
    return SLUICE_USAGE;
}

bool pf_is_s3_url(const char *text)
{
    return strncmp(text, "s3://", 5) == 0;
}

void pf_s3_hint_scheme(const char *path, sluice_error *err)
{
}

bool pf_s3_is_inside(const char *url, const char *prefix)
{
    return false;
}

void pf_s3_files_close(pf_s3_files *files)
{
}

const char *pf_s3_location(const pf_objects *objects)
{
    return "";
}

uint64_t pf_s3_address_hash(const pf_objects *objects)
{
    return 0;
}

uint64_t pf_s3_credentials_hash(const pf_objects *objects)
{
    return 0;
}

sluice_status pf_s3_download(pf_s3_files *files, const char *const *urls, size_t count, const pf_scratch **ret_copies,
                             sluice_error *err)
{
    return count > 0 ? refuse_s3(err) : SLUICE_OK;
}

#define REFUSED(function, ...)                                                                                         \
    sluice_status function(__VA_ARGS__, sluice_error *err)                                                             \
    {                                                                                                                  \
        return refuse_s3(err);                                                                                         \
    }
REFUSED(pf_s3_open, const char *url, pf_objects **ret_objects)
REFUSED(pf_s3_expand, pf_s3_files *files, const char *url, const char *except, pf_path_fn *each, void *context)
REFUSED(pf_s3_output_open, pf_s3_files *files, const char *url, pf_output_mode mode, pf_output **ret_output)
REFUSED(pf_s3_output_close, pf_s3_files *files, pf_output *output)
REFUSED(pf_cache_directory_open, pf_volume **ret_volume)
REFUSED(pf_cache_directory_renew, pf_volume *cache)
REFUSED(pf_objects_delete_versions, pf_objects *objects, const pf_versions_options *options, pf_versions_report *report)

sluice_status pf_http_require(sluice_error *err)
{
    pf_fail(err, SLUICE_USAGE, "the command's HTTP client is available only on Linux");
    pf_hint(err, "use sluice.connect in Python, or any HTTP client");
    return SLUICE_USAGE;
}

sluice_status pf_http_run(pf_http_post *post, sluice_error *err)
{
    return pf_http_require(err);
}

/* ---- processes ---- */

sluice_status pf_shared_memory_make(size_t length, pf_shared_memory *ret_memory, sluice_error *err)
{
    return pf_fail(err, SLUICE_USAGE, "worker processes are available only on Linux");
}

void pf_shared_memory_free(pf_shared_memory *memory)
{
}

sluice_status pf_fork(pf_child *ret_child, bool *ret_in_child, sluice_error *err)
{
    return pf_fail(err, SLUICE_USAGE, "child processes are available only on Linux");
}

#define NEEDS_CHILD(declaration)                                                                                       \
    declaration                                                                                                        \
    {                                                                                                                  \
        PF_NEVER("a child process");                                                                                   \
    }
NEEDS_CHILD(sluice_status pf_child_wait(pf_child *child, pf_deadline deadline, bool *ret_ended, int *ret_wait_status,
                                        sluice_error *err))
NEEDS_CHILD(void pf_child_kill(const pf_child *child))
NEEDS_CHILD(pid_t pf_parent_pid(void))
NEEDS_CHILD(void pf_close_other_descriptors(const int *keep, uint32_t count))
NEEDS_CHILD(void pf_forbid_core(void))
NEEDS_CHILD(sluice_status pf_shared_memory_withhold(const pf_shared_memory *memory, sluice_error *err))
NEEDS_CHILD([[noreturn]] void pf_leave(int status))

void pf_volume_leave_to_parent(pf_volume *volume)
{
}

bool pf_volume_is_left(const pf_volume *volume)
{
    return false;
}

void pf_preflight_without_children(void)
{
}

uint64_t pf_raise_descriptors(void)
{
    return UINT64_MAX;
}

uint64_t pf_cgroup(pf_cgroup_value value)
{
    return UINT64_MAX;
}

pf_holder pf_lock_holder(pf_file *file, uint64_t byte)
{
    return (pf_holder){0};
}

/* ---- the commit queue uses reads and writes instead of a mapping, and polls instead of using futexes ---- */

sluice_status pf_file_memory_open(pf_file *file, pf_file_memory *ret_memory, sluice_error *err)
{
    *ret_memory = (pf_file_memory){.file = file};
    return SLUICE_OK;
}

sluice_status pf_file_memory_read(pf_file_memory *memory, uint64_t offset, void *bytes, size_t length,
                                  sluice_error *err)
{
    return pf_read_padded(memory->file, offset, bytes, length, err);
}

sluice_status pf_file_memory_write(pf_file_memory *memory, uint64_t offset, const void *bytes, size_t length,
                                   sluice_error *err)
{
    return pf_write(memory->file, offset, bytes, length, err);
}

void pf_file_memory_close(pf_file_memory *memory)
{
}

void pf_file_memory_wait(const pf_file_memory *memory, size_t offset, uint32_t value, uint32_t bits,
                         pf_deadline deadline)
{
    pf_sleep_until(min(deadline.monotonic_ns, pf_monotonic_ns() + QUEUE_POLL_NS));
}

bool pf_file_memory_wake(const pf_file_memory *memory, size_t offset, uint32_t bits, int count)
{
    return false;
}

bool pf_file_memory_yield(const pf_file_memory *memory)
{
    (void)SwitchToThread();
    return true;
}
