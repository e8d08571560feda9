/*
 * Serves the API of paxosd over gRPC, on the HTTP/2 connections of an http_server. It provides
 * etcd's gRPC services and the standard gRPC health service.
 */
#ifndef PAXOSD_GRPC_SERVICE_H
#define PAXOSD_GRPC_SERVICE_H

struct api;
struct api_grpc;
struct http_server;

/* Start serving. api and http are borrowed. Register no loop hook that responds after this. */
struct api_grpc *api_grpc_new(struct api *api, struct http_server *http);

/* End all calls and close their connections. Call it before http_server_free. Accepts NULL. */
void api_grpc_free(struct api_grpc *grpc);

#endif
