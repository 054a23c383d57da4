/* The program raftctl. commands.c describes its folders. */
#include <stddef.h>
#include "start/start.h"

int main(int argc, char **argv)
{
	return ctl_main(argc, argv, NULL);
}
