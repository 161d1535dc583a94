/*
 * Keeps the password of a command such as CREATE USER out of errors, listings and the shell's history.
 */
#ifndef QUERY_PASSWORD_H
#define QUERY_PASSWORD_H

#include <stddef.h>

/* The offset after USER ... SET [PLAINTEXT | ENCRYPTED] PASSWORD, or `length`. The text need not be a valid statement. */
size_t qy_password_offset(const char *text, size_t length);

#endif
