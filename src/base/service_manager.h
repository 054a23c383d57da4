/* Sends messages to the service manager, such as systemd, as sd_notify(3) does. */
#ifndef RFS_BASE_SERVICE_MANAGER_H
#define RFS_BASE_SERVICE_MANAGER_H

/* Send `state`, such as "READY=1", to $NOTIFY_SOCKET. Does nothing if the variable is not set. */
void service_manager_notify(const char *state);

#endif
