#include "tests/support/area.h"
#include <errno.h>
#include <stdio.h>
#include <string.h>

const test_program *test_programs;

int main(int argc, char **argv)
{
    for (const test_program *program = test_programs; program; program = program->next)
        if (strcmp(program->name, program_invocation_short_name) == 0)
            return program->run(argc, argv);
    (void)fprintf(stderr, "%s: run one of the test_NAME links to this program\n", argv[0]);
    return 2;
}
