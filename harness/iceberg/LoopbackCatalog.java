// Runs Iceberg's RESTCatalogServer on loopback. Its own start() listens on every interface and has no setting for the address, so this
// class gives the server's catalog, adapter and servlet to a Jetty of its own. Arguments: the port and the warehouse.
package org.apache.iceberg.rest;

import java.net.InetSocketAddress;
import java.util.Map;
import org.eclipse.jetty.compression.gzip.GzipCompression;
import org.eclipse.jetty.compression.server.CompressionHandler;
import org.eclipse.jetty.ee10.servlet.ServletContextHandler;
import org.eclipse.jetty.ee10.servlet.ServletHolder;
import org.eclipse.jetty.server.Server;

public class LoopbackCatalog {
  public static void main(String[] args) throws Exception {
    // Each connection to SQLite's in-memory database would see a database of its own.
    var settings = Map.of("warehouse", args[1], "clients", "1");
    var initialize = RESTCatalogServer.class.getDeclaredMethod("initializeBackendCatalog");
    initialize.setAccessible(true);
    var backend = (RESTCatalogServer.CatalogContext) initialize.invoke(new RESTCatalogServer(settings));

    var handler = new ServletContextHandler(ServletContextHandler.NO_SESSIONS);
    handler.addServlet(new ServletHolder(new RESTCatalogServlet(new RESTServerCatalogAdapter(backend))), "/*");
    var compression = new CompressionHandler();
    compression.putCompression(new GzipCompression());
    handler.insertHandler(compression);
    var server = new Server(new InetSocketAddress("127.0.0.1", Integer.parseInt(args[0])));
    server.setHandler(handler);
    server.start();
    System.out.println("the catalog is listening");
    server.join();
  }
}
