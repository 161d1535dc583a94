/*
 * What a property remembers of the file from which its type was *guessed*, by an import or a load. Later files are read by it.
 *
 *   | a guessed property of | means                                                                                   |
 *   | numbers               | 007 is refused, since it may be a code. So is 1.10, if the first file had 1.1 or 950;   |
 *   |                       | and 1.1, if it had 1.10. So are amounts with another unit than its first file's, like $ |
 *   | text                  | NULL and \N without quotes are null. If the first file had only words such as NA or     |
 *   |                       | unknown, a column of numbers or dates is refused                                        |
 *
 * A property that a user has declared, or that an earlier release has made, has no guess. A guess is no step of an evolution
 * (evolve.h): a property keeps it while it keeps its type, and loses it when a schema file changes that.
 */
#ifndef STORE_SCHEMA_GUESS_H
#define STORE_SCHEMA_GUESS_H

#include "store/schema/parse.h"

/* The bits of st_property.guess. Below these, bit n means that some number had n decimals. */
#define ST_GUESS_UNITS   0xFC00u /* numbers: bit ST_FIRST_UNIT + n means that they had unit n (value_formats.h) */
#define ST_FIRST_UNIT    10u
#define ST_GUESSED       0x200u
#define ST_GUESS_WORDS   0x100u /* text: the file had only words that may mean null */
#define ST_GUESS_ZEROS   0x80u  /* floats: a number of the file has lost a trailing zero */
#define ST_MANY_DECIMALS 6u     /* this bit stands for more, too */

/* `decimals` has bit n for n decimals. */
static inline st_guess st_make_guess(uint32_t decimals)
{
    const uint32_t many = UINT32_C(1) << ST_MANY_DECIMALS;

    return (st_guess)(ST_GUESSED | (decimals & (many - 1)) | (decimals >= many ? many : 0));
}

static inline uint32_t st_guessed_decimals(st_guess guess)
{
    return guess & (ST_GUESS_ZEROS - 1);
}

bool st_type_has_guess(const st_type_def *type); /* in any property */
/* Gives each property of `to` the guess of the one in `from` that has its name, its type and a guess. */
void st_schema_copy_guesses(const st_schema *from, st_schema *to);

/* The member "guessed" of an export's schema file, which `schema show` omits: {TYPE: {PROPERTY: BITS}}.
 * BITS lacks ST_GUESSED. It is null for a column of a closed graph that was empty in its first file, and may still get another type. */
bool st_schema_has_guesses(const st_schema *schema);
sluice_status st_guesses_write(const st_schema *schema, pf_buffer *text, sluice_error *err);
/* `node` may be NULL. Unknown names are allowed, so that the file can be edited without this member. */
sluice_status st_guesses_parse(const st_schema_parser *parser, const st_node *node, st_schema *schema);

#endif
