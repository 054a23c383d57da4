/* Lets Ctrl-C interrupt the current command instead of ending the program. Thread: the main thread. */
#ifndef RFS_BASE_PROCESS_INTERRUPTS_H
#define RFS_BASE_PROCESS_INTERRUPTS_H

/* From now on, Ctrl-C makes interrupts_pending() true. Returns false if Ctrl-C was already caught. */
bool interrupts_catch(void);
/* The same, also for SIGTERM and SIGHUP. Under nohup(1), SIGHUP stays ignored. */
void interrupts_catch_stop_signals(void);
void interrupts_release(void); /* Ctrl-C ends the program again */

bool interrupts_pending(void);
void interrupts_raise(void); /* has the effect of Ctrl-C; a signal handler may call it */
void interrupts_forget(void);

#endif
