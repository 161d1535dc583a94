/*
 * Errors of statements, classified as in the openCypher TCK. The error's details are
 *   {"class":"TypeError","detail":"InvalidArgumentType","phase":"runtime"}
 * with "line" and "column" once the place is known. Its message holds only the class and the detail.
 */
#ifndef QUERY_ERROR_H
#define QUERY_ERROR_H

#include "platform/fail.h"
#include <stddef.h>

/* X(constant, name, status) */
#define QY_ERROR_CLASSES(X)                                                                                            \
    X(SYNTAX_ERROR, "SyntaxError", INPUT_SYNTAX)                                                                       \
    X(SEMANTIC_ERROR, "SemanticError", INPUT_SYNTAX)                                                                   \
    X(PARAMETER_MISSING, "ParameterMissing", USAGE)                                                                    \
    X(PROCEDURE_ERROR, "ProcedureError", INPUT_SYNTAX)                                                                 \
    X(TYPE_ERROR, "TypeError", CONSTRAINT_TYPE)                                                                        \
    X(ARGUMENT_ERROR, "ArgumentError", CONSTRAINT_TYPE)                                                                \
    X(ARITHMETIC_ERROR, "ArithmeticError", CONSTRAINT_TYPE)                                                            \
    X(ENTITY_NOT_FOUND, "EntityNotFound", NOT_FOUND)                                                                   \
    X(CONSTRAINT_FAILED, "ConstraintVerificationFailed", CONSTRAINT_ENDPOINT)                                          \
    X(UNSUPPORTED, "Unsupported", INPUT_SYNTAX)

typedef enum qy_error_class {
#define QY_CLASS_ENUM(constant, name, status) QY_##constant,
    QY_ERROR_CLASSES(QY_CLASS_ENUM)
#undef QY_CLASS_ENUM
} qy_error_class;

/* Returns the class's status. `detail` is a name such as "UndefinedVariable". The text may show the user's values. */
sluice_status qy_fail(sluice_error *err, qy_error_class error_class, const char *detail, const char *fmt, ...)
    PF_PRINTF(4, 5);
/* Adds the place to an error made by qy_fail: line and column, and in its text that line with a caret under byte `at`.
 * Has no effect on other errors, without a statement, or a second time. */
void qy_locate(sluice_error *err, const char *statement, size_t length, size_t at);
/* Sets the phase of an error made by qy_fail to "compile". */
void qy_mark_compile_time(sluice_error *err);

#ifdef __clang_analyzer__
#define qy_fail(err, ...) ((void)(qy_fail)((err), __VA_ARGS__), SLUICE_INPUT_SYNTAX)
#endif

#endif
