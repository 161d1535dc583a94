/*
 * The syntax of users' paths, which differs between systems. These functions look only at the text, and any thread may
 * call them. A slash separates names everywhere, so paths are joined with it.
 */
#ifndef PLATFORM_FILES_PATH_H
#define PLATFORM_FILES_PATH_H

#include "platform/fail.h"

typedef struct pf_path_syntax {
    const char *separators;
    const char *forbidden; /* in a name, besides separators */
    bool has_drives;       /* "C:" may begin a path */
    bool reserves_names;   /* those of devices, such as NUL and aux.csv, and those that end with a dot or a space */
    bool ignores_case;
} pf_path_syntax;

extern const pf_path_syntax pf_posix_paths, pf_windows_paths;

/* This system's. In builds with failpoints, SLUICE_TEST_WINDOWS_PATHS selects Windows's. */
const pf_path_syntax *pf_paths(void);

/* The start of the name that ends at `end`, which points into `path`. */
const char *pf_path_name_before(const char *path, const char *end);
/* The last name; empty if the path ends with a separator. */
const char *pf_path_name(const char *path);
/* The separator before the name that starts at `name`; NULL if there is none. */
const char *pf_path_separator_before(const char *path, const char *name);
/* Replaces every separator with a slash. */
void pf_path_use_slashes(char *path);

/* Can a file have this name? */
bool pf_name_is_allowed(const pf_path_syntax *syntax, const char *name);
/* Refuses "-" as the path of a directory that is to be created, since users mean a standard stream by it. */
sluice_status pf_path_check_new_directory(const char *path, sluice_error *err);

#endif
