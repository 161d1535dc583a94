/*
 * Keeps text from controlling a terminal. An output that is a terminal escapes all such characters but LF and tab, whatever
 * format they are part of. They become the escapes of JSON, so that format keeps its meaning.
 */
#ifndef PLATFORM_FILES_TERMINAL_TEXT_H
#define PLATFORM_FILES_TERMINAL_TEXT_H

#include "platform/files/user_file.h"

/* C0, DEL, C1, the separators of lines and paragraphs, and the characters that turn the writing direction. */
static inline bool pf_acts_on_terminal(uint32_t point)
{
    if (point < 0xA0)
        return point < 0x20 || point >= 0x7F;
    if (point == 0x200E || point == 0x200F)
        return true;
    return (point >= 0x2028 && point <= 0x202E) || (point >= 0x2066 && point <= 0x2069);
}

/* Writes a control sequence of the program's own, such as a style, without escaping it. */
sluice_status pf_output_control(pf_output *output, const char *sequence, sluice_error *err);

#endif
