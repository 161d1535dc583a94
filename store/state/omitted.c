/* See store/state/omitted.h. */
#include "store/state/omitted.h"
#include "store/state/ledger.h"
#include <string.h>

bool st_may_omit(const char *path)
{
    const bool is_table_file = strncmp(path, "tables/", strlen("tables/")) == 0 && !strchr(path, ' ');
    return is_table_file && !strstr(path, ST_LEDGER_FOLDER) && (strstr(path, "/keys/") || strstr(path, "/indexes/"));
}

bool st_is_omitted(pf_volume *volume, const char *path)
{
    char content[ST_OMITTED_BYTES];
    pf_stat stat;
    pf_file *file = NULL;
    if (!st_may_omit(path) || pf_stat_path(volume, path, &stat, NULL) != SLUICE_OK || stat.size != sizeof content)
        return false;
    const bool is_read = pf_open(volume, path, PF_READ, &file, NULL) == SLUICE_OK &&
                         pf_read_exact(file, 0, content, sizeof content, NULL) == SLUICE_OK;
    (void)pf_close(file, NULL); /* only read */
    return is_read && memcmp(content, ST_OMITTED_CONTENT, sizeof content) == 0;
}
