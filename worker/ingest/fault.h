/*
 * Faults in the input: their cause and location.
 *
 * Every rule reports faults in this form. A strict load fails with the first by (argument, record, column), whatever
 * the number of workers. Two faults at one location are ordered by their rules, row rules before key rules. The text
 * names the column, value and rule. The file and line are prepended when the error is built.
 */
#ifndef WORKER_INGEST_FAULT_H
#define WORKER_INGEST_FAULT_H

#include "platform/fail.h"
#include <stddef.h>
#include <stdint.h>

#define WK_FAULT_TEXT 640u
#define WK_SHOWN_MAX  64u /* bytes of a value that a message shows */

typedef struct wk_fault {
    bool present;
    bool repeats;      /* the row is valid, but a stored one has its key */
    uint8_t reason;    /* a pf_reason */
    uint32_t argument; /* number of the input in the command */
    uint64_t record;   /* in the file, the header counted */
    uint32_t column;   /* of the input, from 0; 0 for the record as a whole */
    uint32_t rule;     /* phase that found it: breaks ties */
    uint64_t line;     /* on which the record begins, or where the fault lies; 0: not yet known, or of no line */
    sluice_status code;
    char text[WK_FAULT_TEXT];
    char hint[512]; /* as an error's */
} wk_fault;

bool wk_fault_before(const wk_fault *a, const wk_fault *b);
/* Keeps the lesser of the two; an absent one is above all. */
void wk_fault_least(wk_fault *least, const wk_fault *other);
/* Sets code and text of a fault (not its place). */
void wk_fault_set(wk_fault *fault, sluice_status code, const char *fmt, ...) PF_PRINTF(3, 4);
/* Takes code, reason, text and hint from an error. */
void wk_fault_from_error(wk_fault *fault, const sluice_error *error);
/* The error that a load ends with: "FILE:LINE: text", "FILE: text", or without a file "text". The message names the rule only. */
sluice_status wk_fault_fail(const wk_fault *fault, const char *file, sluice_error *err);
/* For one of several inputs: limits a hint's `--encoding NAME` to that input, so that the others keep their encoding. */
void wk_hint_name_input(wk_fault *fault, const char *path);

/* A value for a message: in quotes, cut after WK_SHOWN_MAX bytes, control characters and what is not UTF-8 as \xNN. */
#define WK_SHOWN_ROOM (WK_SHOWN_MAX * 4u + 8u)
const char *wk_shown(const void *text, size_t length, char ret_shown[WK_SHOWN_ROOM]);

#endif
