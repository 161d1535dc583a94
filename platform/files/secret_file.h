/*
 * A file that keeps a generated secret, such as a password, for the next start of a program.
 *
 * The file gets its name only when it is complete, synced and of mode 0600, so a kill leaves all of it or nothing. It never
 * replaces another: of several programs that create it at once, one succeeds, and all then read the same secret.
 */
#ifndef PLATFORM_FILES_SECRET_FILE_H
#define PLATFORM_FILES_SECRET_FILE_H

#include "platform/fail.h"

/* Creates the file with this line, unless the path exists. */
sluice_status pf_secret_file_ensure(const char *path, const char *line, sluice_error *err);

#endif
