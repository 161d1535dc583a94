/*
 * The system's time zone database: TZif files under $TZDIR, or else /usr/share/zoneinfo or the wheel's tzdata (on
 * Windows, zoneinfo beside the program or library).
 */
#ifndef PLATFORM_FILES_ZONEINFO_H
#define PLATFORM_FILES_ZONEINFO_H

#include "platform/buffer.h"

const char *pf_zoneinfo_directory(void);
/* Appends the file of a zone such as "Europe/Rome". NOT_FOUND if there is none; a name cannot leave the directory. */
sluice_status pf_zoneinfo_read(const char *name, pf_buffer *buffer, sluice_error *err);

#endif
