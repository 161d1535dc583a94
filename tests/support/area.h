/*
 * Links the cmocka programs of one area into one executable. The build includes this header before each test_NAME.c,
 * which turns its main into a registered function; a symbolic link called test_NAME selects it.
 */
#ifndef TESTS_SUPPORT_AREA_H
#define TESTS_SUPPORT_AREA_H

typedef struct test_program {
    const char *name;
    int (*run)(int argc, char **argv);
    const struct test_program *next;
} test_program;

extern const test_program *test_programs;

#ifdef TEST_PROGRAM
static int test_main(int argc, char **argv);

__attribute__((constructor)) static void test_register(void)
{
    static test_program self = {.name = TEST_PROGRAM, .run = test_main};
    self.next = test_programs;
    test_programs = &self;
}

#define main(...) test_main(int argc __attribute__((unused)), char **argv __attribute__((unused)))
#endif

#endif
