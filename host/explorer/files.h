/*
 * The files of host/explorer/page, and Cytoscape.js and CodeMirror if they were fetched (cmake/explorer.cmake).
 */
#ifndef HOST_EXPLORER_FILES_H
#define HOST_EXPLORER_FILES_H

#include <stddef.h>

typedef struct ui_file {
    const char *name;
    size_t length;
    const char *bytes;
} ui_file;

extern const ui_file ui_files[]; /* ends with a NULL name */

const ui_file *ui_find_file(const char *name); /* NULL: none */

#endif
