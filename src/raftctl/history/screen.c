#include "screen.h"

#include <fcntl.h>
#include <stdint.h>
#include <sys/ioctl.h>
#include <unistd.h>

static int saved_stderr = -1;

static struct winsize read_size(void)
{
	struct winsize size = {0};

	(void)ioctl(STDERR_FILENO, TIOCGWINSZ, &size);
	return size;
}

size_t screen_height(void)
{
	const size_t height = read_size().ws_row;

	return height > 0 ? height : SIZE_MAX;
}

size_t screen_rows_of(size_t line_len)
{
	const size_t width = read_size().ws_col;

	return width > 0 && line_len > width ? (line_len + width - 1) / width : 1;
}

void screen_begin(void)
{
	const int tty = isatty(STDERR_FILENO) ? -1 : open("/dev/tty", O_WRONLY | O_CLOEXEC);

	if (tty < 0)
		return;
	saved_stderr = fcntl(STDERR_FILENO, F_DUPFD_CLOEXEC, 0);
	(void)dup2(tty, STDERR_FILENO);
	(void)close(tty);
}

void screen_end(void)
{
	if (saved_stderr < 0)
		return;
	(void)dup2(saved_stderr, STDERR_FILENO);
	(void)close(saved_stderr);
	saved_stderr = -1;
}
