/*
 * Sets O_NONBLOCK on standard input and output, which affects every process that shares them. This
 * simulates a terminal or pipe that another program left in non-blocking mode.
 */
#include <fcntl.h>

int main(void)
{
	return fcntl(0, F_SETFL, O_NONBLOCK) < 0 || fcntl(1, F_SETFL, O_NONBLOCK) < 0;
}
