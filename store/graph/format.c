/* The file FORMAT (store/graph/format.h). */
#include "store/graph/format.h"
#include "platform/check.h"
#include "store/format/document.h"
#include "store/log/log.h"
#include <string.h>

#define READ_MAX      4096u
#define PREFIX_LENGTH (sizeof ST_FORMAT_PREFIX - 1)

void st_format_text(unsigned version, char ret_text[ST_FORMAT_BYTES])
{
    memcpy(ret_text, ST_FORMAT_PREFIX "0\n", ST_FORMAT_BYTES); /* NOLINT(bugprone-not-null-terminated-result) */
    ret_text[PREFIX_LENGTH] = (char)('0' + version);
}

/* A later version fits any graph: raising FORMAT is the first step of an upgrade. */
void st_format_hint_at_repair(sluice_error *err)
{
    pf_hint(err,
            "if this was a graph, its owner can make FORMAT again with the one line " ST_FORMAT_PREFIX
            "%u, which upgrades an older graph (/3 or /4 if it had that); `sluice verify GRAPH` then reports any other "
            "damage",
            (unsigned)ST_FORMAT);
}

static sluice_status parse(const pf_buffer *bytes, unsigned *ret_version, sluice_error *err)
{
    char text[ST_FORMAT_BYTES];
    for (*ret_version = 1; *ret_version <= ST_FORMAT_DELTAS; ++*ret_version) {
        st_format_text(*ret_version, text);
        if (bytes->length == sizeof text && memcmp(bytes->data, text, sizeof text - 1) == 0 &&
            (bytes->data[sizeof text - 1] == '\n' || bytes->data[sizeof text - 1] == ST_FORMAT_GUARD ||
             bytes->data[sizeof text - 1] == ST_FORMAT_SHARES))
            return SLUICE_OK;
    }
    if (bytes->length >= PREFIX_LENGTH && memcmp(bytes->data, ST_FORMAT_PREFIX, PREFIX_LENGTH) == 0)
        return pf_fail(err, SLUICE_UNSUPPORTED_FORMAT,
                       "the graph has a format version that this program does not know");
    pf_fail(err, SLUICE_UNSUPPORTED_FORMAT, "the file FORMAT is invalid");
    st_format_hint_at_repair(err);
    return SLUICE_UNSUPPORTED_FORMAT;
}

sluice_status st_format_read(pf_volume *volume, unsigned *ret_version, sluice_error *err)
{
    pf_buffer bytes = {0};
    sluice_status status = st_document_read(volume, ST_FORMAT_FILE, READ_MAX, &bytes, err);
    if (status == SLUICE_OK)
        status = parse(&bytes, ret_version, err);
    pf_buffer_free(&bytes);
    return status;
}

static sluice_status write_byte(pf_volume *volume, uint64_t offset, char byte, sluice_error *err)
{
    pf_file *file = NULL;
    PF_TRY(pf_open(volume, ST_FORMAT_FILE, PF_WRITE, &file, err));
    sluice_status status = pf_write(file, offset, &byte, 1, err);
    if (status == SLUICE_OK)
        status = pf_sync(file, err);
    (void)pf_close(file, NULL); /* synced, or already failed */
    return status;
}

sluice_status st_format_set_ending(pf_volume *volume, char ending, sluice_error *err)
{
    PF_TRY(st_format_read(volume, &(unsigned){0}, err));
    return write_byte(volume, ST_FORMAT_BYTES - 1, ending, err);
}

sluice_status st_format_raise(pf_volume *volume, unsigned version, sluice_error *err)
{
    unsigned found = 0;
    PF_TRY(st_format_read(volume, &found, err));
    /* Written even if unchanged: an earlier writer may have died before its sync, or that sync may have failed. */
    return write_byte(volume, PREFIX_LENGTH, (char)('0' + (found > version ? found : version)), err);
}
