/*
 * The entry point of a program: converts its arguments from UTF-16 to UTF-8.
 */
#include "platform/windows/win32.h"

int _dowildcard = 0; /* the runtime must not expand the * in a query */

int main(int argc, char **argv);
int wmain(int argc, wchar_t **wide);

int wmain(int argc, wchar_t **wide)
{
    static char **argv; /* lasts as long as the process */
    argv = calloc((size_t)argc + 1, sizeof *argv);
    for (int i = 0; i < argc; i++)
        if (!argv || !(argv[i] = win_utf8(wide[i], wcslen(wide[i]))))
            return sluice_status_exit(SLUICE_RESOURCE_LIMIT);
    return main(argc, argv);
}
