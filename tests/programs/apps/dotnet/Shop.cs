using System;
using System.IO;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.Logging;

var app = WebApplication.Create(args);
_ = app.Configuration["DATABASE_URL"] ?? throw new ArgumentException("DATABASE_URL is not set");
app.MapGet("/orders/{number}", context => context.Response.WriteAsync("ok"));
app.MapGet("/search", context => context.Response.WriteAsync("nothing"));
app.MapPost("/log", async context => app.Logger.LogInformation("{Text}", await new StreamReader(context.Request.Body).ReadToEndAsync()));
app.MapGet("/fail", context => context.Response.WriteAsync(Shop.Work.Charge()));
app.MapGet("/invoice", context => context.Response.WriteAsync(Shop.Work.Invoice(null)));
app.Run("http://127.0.0.1:8080");

namespace Shop
{
    static class Work
    {
        public static string Charge()
        {
            try
            {
                return int.Parse("<html>Bad Gateway</html>").ToString();
            }
            catch (FormatException cause)
            {
                throw new InvalidOperationException("the payment provider sent no amount", cause);
            }
        }

        public static string Invoice(string recipient) => recipient.Trim();
    }
}
